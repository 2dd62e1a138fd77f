// Updates the document in place, so that focus, selected text and open details survive.
// A string always becomes a text node. Nothing here parses HTML.

const described = new WeakMap();

/** Describes an element, as in h("li.row", {key: name}, "text"). A key names an item of a list that changes. */
export function h(selector, { key, style, ...attributes }, ...children) {
  const [tag, ...classes] = selector.split(".");
  if (classes.length) attributes.class = classes.join(" ");
  return { tag, key, style, attributes, children };
}

/** Gives the parent these children. false, null and "" stand for no child. */
export function update(parent, ...children) {
  const wanted = identified(children);
  const kept = new Map();
  // Remove first: a node that has to move loses the focus.
  for (const node of [...parent.childNodes]) {
    const id = described.get(node)?.id;
    if (wanted.has(id)) kept.set(id, node);
    else node.remove();
  }
  let next = parent.firstChild;
  for (const [id, child] of wanted) {
    const node = kept.get(id) ?? (child.tag ? document.createElement(child.tag) : document.createTextNode(""));
    if (child.tag) updateElement(node, child);
    else if (node.data !== child) node.data = child;
    described.set(node, { id, attributes: child.attributes });
    if (node === next) next = node.nextSibling;
    else parent.insertBefore(node, next);
  }
}

function identified(children) {
  const found = new Map();
  children.flat(Infinity).forEach((child, index) => {
    if (child) found.set(JSON.stringify([child.tag, child.key ?? index]), child);
  });
  return found;
}

function updateElement(element, { attributes, style, children }) {
  const before = described.get(element)?.attributes ?? {};
  for (const name of Object.keys({ ...before, ...attributes })) {
    if (!(name in attributes)) element.removeAttribute(name);
    else if (attributes[name] !== before[name]) element.setAttribute(name, attributes[name]);
  }
  Object.assign(element.style, style);
  update(element, children);
}
