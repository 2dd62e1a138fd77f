// The sections that show one cluster as it is now. view.py chooses their words.

import { h } from "./dom.js";
import { badge, card, disclosure, facts, mark, note, rows, section, sentences } from "./pieces.js";

export function cluster({ overview, attention, groups, nodes, safety }) {
  return [
    h("div.overview", { key: "overview" }, facts(overview.facts), overview.note && note(overview.note)),
    attention.length > 0 && section("attention", "Open issues", card(attention.map(topic))),
    section("groups", "Groups and addresses", card(rows(groups.map(group), "The cluster has no groups."))),
    section("nodes", "Nodes", h("ul.tiles", {}, nodes.map(node))),
    section("safety", "Arbiter and fencing", card(rows(safety.map(safeguard)))),
  ];
}

/** In each line, prose and commands alternate. */
function topic({ title, lines }) {
  const line = (parts) => parts.map((part, index) => (index % 2 ? h("code", {}, part) : part));
  return h("div.topic", { key: title }, h("h3", {}, title), sentences(lines.map(line)));
}

function group({ name, addresses, badges, why }) {
  const summary = [
    h("strong", {}, name),
    h("span.addresses", {}, addresses.map((address) => h("span", {}, address))),
    h("span.badges", {}, badges.map(badge)),
    h("span.hint", {}, "Why"),
  ];
  return disclosure(name, "group", summary, sentences(why) || note("The coordinator has given no reason yet."));
}

function node({ name, role, badges, runs, links, notes }) {
  const link = ({ name, tone, text }) => h("li", { key: name }, mark(tone), h("b", {}, name), h("span", {}, text));
  return h(
    "li.card.tile",
    { key: name },
    h("div.heading", {}, h("h3", {}, name), h("span.note", {}, role), h("span.badges", {}, badges.map(badge))),
    h("p", {}, runs),
    sentences(notes),
    links.length > 0 && h("ul.links", { "aria-label": `Links of ${name}` }, links.map(link)),
  );
}

function safeguard({ name, state, detail }) {
  return h("li.safeguard", {}, h("strong", {}, name), h("span.note", {}, detail), h("span.badges", {}, badge(state)));
}
