// The small pieces that all sections use. A tone is "good", "warn", "bad" or "idle".

import { h } from "./dom.js";

const CLOCK = new Intl.DateTimeFormat(undefined, { timeStyle: "medium", hourCycle: "h23" });

export const clock = (seconds) => CLOCK.format(seconds * 1000);

export function duration(seconds) {
  if (seconds < 120) return `${Math.max(1, Math.round(seconds))} s`;
  return seconds < 7200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3600)} h`;
}

/** Each tone has its own shape too, for people who can't tell the colours apart. */
export const mark = (tone) => h(`span.mark.${tone}`, { "aria-hidden": "true" });

export const badge = ({ text, tone }) => h(`span.badge.${tone}`, {}, mark(tone), text);

export const sentences = (texts) => texts.length > 0 && h("ul.sentences", {}, texts.map((text) => h("li", {}, text)));

export const note = (text) => h("p.note", {}, text);

export const rows = (items, whenEmpty) => (items.length ? h("ul.rows", {}, items) : note(whenEmpty));

export const section = (id, title, ...content) =>
  h("section", { key: id, id, "aria-labelledby": `${id}-title` }, h("h2", { id: `${id}-title` }, title), content);

export const card = (...content) => h("div.card", {}, content);

/** A row that opens on a click. */
export const disclosure = (key, kind, summary, ...content) =>
  h("li", { key }, h("details", {}, h(`summary.${kind}`, {}, summary), h("div.opened", {}, content)));

export const facts = (pairs) =>
  h("dl.facts", {}, pairs.map(([name, value]) => h("div", {}, h("dt", {}, name), h("dd", {}, value))));
