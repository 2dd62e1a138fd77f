// Keeps the page up to date from hamgr-web's event stream, and warns when the data is old.

import { cluster } from "./cluster.js";
import { h, update } from "./dom.js";
import { badge, clock, mark, note, sentences } from "./pieces.js";
import { timeline } from "./timeline.js";

const SILENCE_MS = 7000; // hamgr-web sends a message every two seconds, or sooner
const RETRY_MS = 1000;

const element = (id) => document.getElementById(id);
const data = { clusters: [] }; // a message has only the parts that changed
let stream, timer;
let connected = false;

function connect() {
  disconnect();
  stream = new EventSource(`events${location.search}`);
  timer = setTimeout(lose, SILENCE_MS);
  stream.onerror = lose;
  stream.onmessage = (message) => {
    Object.assign(data, JSON.parse(message.data));
    connected = true;
    draw();
    clearTimeout(timer);
    timer = setTimeout(lose, SILENCE_MS);
  };
}

function disconnect() {
  stream?.close();
  clearTimeout(timer);
}

function lose() {
  disconnect();
  connected = false;
  timer = setTimeout(connect, RETRY_MS);
  draw();
}

function draw() {
  const chosen = data.clusters[data.chosen];
  const summary = chosen ?? summaryOfAll();
  const problem = connected ? summary.problem : "hamgr-web does not answer. The page keeps trying.";
  const { name, tone, text, wrong } = problem ? unknown(summary) : summary;
  document.title = `${problem ? "NOT LIVE" : text} · ${name} · hamgr`;
  element("back").hidden = !chosen || data.clusters.length < 2;
  drawFreshness(problem, summary.seen);
  const words = h("div", {}, h("h1", {}, h("span", {}, name), " ", text), sentences(wrong));
  update(element("verdict"), h(`div.verdict.${tone}`, {}, mark(tone), words));
  if (chosen) update(element("content"), data.overview && [cluster(data), timeline(data, data.now)]);
  else update(element("content"), h("ul.tiles", {}, data.clusters.map(tile)));
}

function drawFreshness(problem, seen) {
  const age = seen ? `You see the state of ${new Date(seen * 1000).toDateString()}, ${clock(seen)}.` : "";
  document.body.classList.toggle("stale", Boolean(problem));
  update(element("stale"), problem && [h("strong", {}, `This page is not live. ${age}`), h("p", {}, problem)]);
  update(element("freshness"), problem ? [mark("bad"), "Not live"] : [mark("good"), `Live, ${clock(seen)}`]);
}

const unknown = (summary) => ({ ...summary, tone: "idle", text: "State unknown", wrong: [] });

function summaryOfAll() {
  const unwell = data.clusters.filter((one) => one.tone !== "good");
  const tone = unwell.some((one) => one.tone === "bad") ? "bad" : unwell.length ? "warn" : "good";
  const count = `${unwell.length} of ${data.clusters.length} ${unwell.length === 1 ? "needs" : "need"} attention`;
  return { name: "All clusters", tone, text: unwell.length ? count : "All is well", wrong: [], seen: data.now };
}

function tile(summary) {
  const { name, size, problem, wrong } = summary;
  const link = h("a", { href: `?${new URLSearchParams({ cluster: name })}` }, name);
  const state = h("span.badges", {}, badge(connected ? summary : unknown(summary)));
  const heading = h("div.heading", {}, h("h2", {}, link), state);
  return h("li.card.tile", { key: name }, heading, note(problem || size), sentences(wrong));
}

// A browser opens only six connections to one server, so a hidden tab gives up its stream.
function followVisibility() {
  if (!document.hidden) return connect();
  disconnect();
  document.title = `${data.clusters[data.chosen]?.name ?? "Paused"} · hamgr`;
  document.body.classList.add("stale");
  update(element("freshness"), mark("idle"), "Paused");
  update(element("verdict"), h("div.verdict.idle", {}, mark("idle"), h("h1", {}, "Connecting…")));
}

document.addEventListener("visibilitychange", followVisibility);
followVisibility();
