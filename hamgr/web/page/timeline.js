// The last hour: a bar for each group and node, and the events below them.

import { h } from "./dom.js";
import { badge, card, clock, disclosure, duration, facts, mark, note, rows, section, sentences } from "./pieces.js";

const SHORTEST_SECONDS = 30;
const LONGEST_SECONDS = 3600;
const NARROWEST_WITH_TEXT = 0.1;

export function timeline({ lanes, events }, now) {
  const first = Math.min(...lanes.shown.map((one) => one.spans[0].start));
  const length = Math.min(Math.max(now - first, SHORTEST_SECONDS), LONGEST_SECONDS);
  const ticks = [clock(now - length), clock(now - length / 2), clock(now)];
  const axis = h("div.axis", { "aria-hidden": "true" }, ticks.map((text) => h("span", {}, text)));
  const bars = card(
    lanes.shown.length > 0 && [axis, rows(lanes.shown.map((one) => lane(one, now, length)))],
    lanes.quiet > 0 && note(`Groups and nodes without a change: ${lanes.quiet}`),
  );
  const list = card(rows(events.map(event), "Nothing has happened in the last hour."));
  return [section("timeline", "The last hour", bars), section("events", "Events", list)];
}

function lane({ kind, name, spans }, now, length) {
  const ended = spans.map((span, index) => ({ ...span, end: spans[index + 1]?.start ?? now }));
  const piece = ({ start, end, tone, text }) => {
    const share = Math.max(0, end - Math.max(start, now - length)) / length;
    const style = { flexBasis: `${share * 100}%` };
    return h(`span.${tone}`, { style, title: `${clock(start)} ${text}` }, share > NARROWEST_WITH_TEXT && text);
  };
  const summary = [
    h("span", {}, h("span.note", {}, `${kind} `), h("strong", {}, name)),
    h("span.bar", { "aria-hidden": "true" }, ended.map(piece)),
    h("span.hint", {}, "Why"),
  ];
  return disclosure(`${kind} ${name}`, "lane", summary, h("ol.periods", {}, ended.map(period).reverse()));
}

function period(span) {
  const lasted = h("span.note", {}, ` for ${duration(span.end - span.start)}`);
  const what = h("div", {}, badge(span), lasted, sentences(span.why));
  return h("li", { key: span.start }, h("time", {}, clock(span.start)), what);
}

function event({ id, time, tone, kind, text, details }) {
  const summary = [h("time", {}, clock(time)), h("span.kind", {}, mark(tone), kind), h("span.text", {}, text)];
  return disclosure(id, "event", summary, facts(details));
}
