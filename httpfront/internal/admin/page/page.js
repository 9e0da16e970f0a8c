// The status page fetches its data from its node every two seconds, and updates the elements
// that have changed. It stores only the token, until the tab closes.

import { updateCustomer } from "./customer.js";
import { allNamespaces, isGlobal, learn } from "./limits.js";
import { updateQuotas } from "./quotas.js";
import { showLatestStart } from "./refusals.js";
import { adaptSearch } from "./search.js";
import {
  $, AccessError, children, clock, create, draw, duration, exact, get, list, login, mark, moment, number, percent, read, rows, setNodeTime, tenth, tick, whole, write,
} from "./shared.js";
import { showTop } from "./top.js";

const interval = 2000; // milliseconds between two updates

// ---- the messages at the top ----

const has = (names, one, many) => list(names) + " " + (names.length > 1 ? many : one);
const pageOf = (member) => `${location.protocol}//${member.admin}/`;

// These faults let other members decide than the owner.
const harmful = { failed: "has failed", alone: "is alone", slow: "is slow" };

// verdict returns the messages, the worst first. A message has parts: texts, links, and texts that
// change all the time, which screen readers do not read again.
function verdict({ cluster, activity }) {
  const messages = [];
  const broken = (...parts) => messages.push({ kind: "broken", parts });
  const moving = (names, text) => names.length && messages.push({ kind: "", parts: [text] });

  for (const { bucket, needs, requests } of activity.broken ?? []) {
    const count = { text: whole.format(requests), changes: true };
    const remedy = "Send that field, or correct the bucket's key in the policy.";
    const harm = `Your API fails: nearly all requests of the bucket ${bucket} are invalid, and `;
    broken(harm, count, ` in the last minute lacked ${needs}. ${remedy}`);
  }
  const now = cluster.faults.filter((f) => f.kind in harmful);
  const full = cluster.faults.filter((f) => f.kind === "full" && !f.text.startsWith("is nearly"));
  const first = [...now, ...full];
  explainFaults(first, cluster, broken);
  const minute = (counts) => counts.slice(-60 / activity.step).reduce((a, b) => a + b, 0);
  const share = (100 * minute(activity.degraded)) / (minute(activity.allowed) + minute(activity.refused));
  if (share > 0.1) {
    const why = explainDegraded(now, full);
    broken({ text: (share < 1 ? tenth : whole).format(share) + "\u00a0%", changes: true }, " of the last minute's decisions" + why);
  }
  explainFaults(cluster.faults.filter((f) => !first.includes(f)), cluster, broken);
  const healthy = (name) => !cluster.faults.some((f) => f.member === name);
  const missing = activity.missing.filter(healthy);
  if (missing.length) broken(has(missing, "does", "do") + " not send any history, so the figures do not include it. Look at the log.");
  const behind = activity.members.filter((m) => m.replication_lag > 1).map((m) => m.name);
  if (behind.length) broken(has(behind, "is", "are") + " more than a second late with changes for the replicas. Look at the load and the network.");
  for (const state of ["joining", "leaving"]) {
    const names = cluster.members.filter((m) => m.state === state).map((m) => m.name);
    moving(names, has(names, "is", "are") + " " + state + ".");
  }
  moving(activity.members.filter((m) => m.moving > 0), "Partitions are being copied or handed over.");
  const n = cluster.members.length;
  const well = n === 1 ? "One member, and it is well." : `All ${n} members are well.`;
  if (messages.length === 0) messages.push({ kind: "well", parts: [{ text: well, link: "#cluster" }] });
  return messages;
}

// explainDegraded ends the sentence about degraded decisions, given the harmful faults and those of full members.
function explainDegraded(now, full) {
  if (now.length) return ` were made without their owner (${list(now.map((f) => `${f.member} ${harmful[f.kind]}`))}).`;
  if (full.length) return ` may be wrong: ${has(full.map((f) => f.member), "lacks", "lack")} capacity for new counts.`;
  return " may be wrong: a member did not answer in time. Its log says why.";
}

// explainFaults adds a message for each fault. Members with the same fault share one.
function explainFaults(faults, cluster, add) {
  for (const [text, [{ member: name }, ...others]] of Map.groupBy(faults, (f) => f.text)) {
    const member = cluster.members.find((m) => m.name === name);
    const answers = member && member.state !== "failed" && !faultsOf(member, cluster).includes("slow");
    const link = answers && name !== cluster.name ? pageOf(member) : "#cluster";
    add({ text: name, link }, ` ${text}.`, others.length ? ` The same holds for ${list(others.map((f) => f.member))}.` : "");
  }
}

// ---- how much the cluster refuses ----

const harmInterval = 10000; // milliseconds; the node reads the counts of customers for it
let harmAskedAt = -Infinity;
let harmTraffic = ""; // the result of trafficOf at that time

function harmOf({ decided, refused, shadow, exhausted: e }) {
  const share = `${whole.format(refused)} of ${whole.format(decided)} requests (${percent(refused, decided)})`;
  const counted = e && `${whole.format(e.customers)} of ${e.complete ? "" : "the "}${whole.format(e.of)}${e.complete ? "" : " that could be read"}`;
  return [
    decided ? `Refused in the last minute: ${share}.` : "No request was decided in the last minute, not counting the last 5 seconds.",
    shadow > 0 && `Shadow mode would refuse ${whole.format(shadow)} more.`,
    e && `Keys with an exhausted quota: ${counted}.`,
  ].filter(Boolean).join("\n");
}

function asideOf({ policy, dropped_takes: dropped }) {
  const counts = Object.entries(dropped ?? {}).sort().map(([name, n]) => `${whole.format(n)} on ${name}`);
  return [
    policy && `The policy ${policy.changed ? "last changed" : "has not changed since the start"} at ${moment(policy.since)}.`,
    dropped && `Takes dropped in the last ten minutes: ${list(counts)}. Clients stopped waiting during a pause or overload, so these requests may be uncounted.`,
  ];
}

// trafficOf sums up the last minute. When that changes, old lines would contradict the lists below them.
function trafficOf({ allowed, refused, step }) {
  const hasAny = (counts) => counts.slice(-60 / step).some((n) => n > 0);
  if (hasAny(refused)) return "refused";
  return hasAny(allowed) ? "allowed" : "none";
}

async function harm({ activity }) {
  const traffic = trafficOf(activity);
  const isCurrent = traffic === harmTraffic && performance.now() - harmAskedAt < harmInterval;
  if ($("overview").hidden || isCurrent) return;
  harmTraffic = traffic;
  harmAskedAt = performance.now();
  const { answer } = await read("v1/cluster?refusals=true");
  write($("harm"), answer ? harmOf(answer.refusals) : "");
  const [age, dropped] = asideOf(answer?.refusals ?? {});
  write($("policy-age"), age);
  write($("dropped"), dropped);
}

// ---- the last minutes ----

const perSecond = (n) => number(n) + "\u00a0/s";

let pointed = null; // the step under the pointer

// charted returns the history from just before its first decision on, but at least 15 seconds of it.
function charted(a) {
  const first = a.allowed.findIndex((n, i) => n + a.refused[i] > 0);
  const from = Math.max(0, Math.min(first - 1, a.allowed.length - 15 / a.step));
  const series = ["allowed", "refused", "degraded", "p50", "p99"].map((name) => [name, a[name].slice(from)]);
  return { ...a, ...Object.fromEntries(series) };
}

function strips({ activity }) {
  const a = charted(activity);
  const span = a.allowed.length * a.step;
  if (pointed >= a.allowed.length) pointed = null;
  const rate = (counts) => counts.map((n) => n / a.step);
  const at = pointed ?? a.allowed.length - 1;
  const ended = a.end - (a.allowed.length - 1 - at) * a.step;
  write($("when"), pointed === null ? "of the whole cluster: now, and over the last " + duration(span) : "at " + clock(ended, exact));
  const [allowed, refused, degraded] = [rate(a.allowed), rate(a.refused), rate(a.degraded)];
  write($("allowed"), perSecond(allowed[at]));
  write($("refused"), perSecond(refused[at]));
  write($("refused-part"), percent(refused[at], allowed[at] + refused[at]));
  write($("degraded"), perSecond(degraded[at]));
  write($("p99"), duration(pointed === null ? a.minute.p99 : a.p99[at]));
  write($("p50"), "p50 " + duration(pointed === null ? a.minute.p50 : a.p50[at]));
  write($("time-span"), pointed === null ? "in the last minute" : `in ${a.step} seconds`);
  const most = Math.max(...allowed, ...refused);
  chart($("allowed-chart"), [allowed], perSecond);
  chart($("refused-chart"), [refused], perSecond, most / 100); // so that a few stay small
  chart($("degraded-chart"), [degraded], perSecond, most && Math.max(1, most / 100));
  chart($("time-chart"), [a.p99, a.p50], duration);

  const marks = [];
  const from = a.end - span;
  const apart = [10, 30, 60].find((seconds) => span <= 4 * seconds) ?? 120;
  const edge = span / 12; // nearer marks would not fit
  for (let t = Math.ceil((from + edge) / apart) * apart; t <= a.end - edge; t += apart) marks.push(t);
  children($("clock"), marks, () => create("span"), (node, t) => {
    node.style.left = (100 * (t - from)) / (a.end - from) + "%";
    write(node, apart < 60 ? tick(t, exact) : tick(t));
  });
}

// chart draws each series as an area. The scale ends at a round number above all values, and above
// least.
function chart(svg, series, format, least = 0) {
  const steps = series[0].length;
  const most = Math.max(least, ...series.flat().map(Number));
  const size = 10 ** Math.floor(Math.log10(most));
  const top = most > 0 ? [1, 2, 5, 10].find((n) => n * size >= most) * size : 1;
  mark(svg, "viewBox", `0 0 ${steps} 1`);
  mark(svg, "preserveAspectRatio", "none");
  const area = (values) => "M0 1" + values.map((v, i) => `V${1 - (v ?? 0) / top}H${i + 1}`).join("") + "V1Z";
  const pointer = pointed === null ? "M0 0" : `M${pointed + 0.5} 0V1`;
  children(svg, [...series.map(area), pointer], () => draw("path"), (path, line) => mark(path, "d", line));
  svg.parentElement.dataset.top = most > 0 ? format(top) : "";
}

$("decisions").addEventListener("pointermove", ({ target, clientX }) => {
  const svg = target.closest("svg");
  const box = svg?.getBoundingClientRect();
  point(svg && Math.floor(((clientX - box.left) / box.width) * charted(last.activity).allowed.length));
});
$("decisions").addEventListener("pointerleave", () => point(null));

function point(step) {
  pointed = step >= 0 ? step : null;
  if (last) strips(last);
}

function minutes({ activity: a }) {
  const all = new Map();
  a.allowed.forEach((_, i) => {
    const began = a.end - (a.allowed.length - i) * a.step;
    const minute = began - (began % 60);
    const m = all.get(minute) ?? { allowed: 0, refused: 0, degraded: 0, p99: null };
    for (const what of ["allowed", "refused", "degraded"]) m[what] += a[what][i];
    if (a.p99[i] !== null) m.p99 = Math.max(m.p99, a.p99[i]);
    all.set(minute, m);
  });
  const row = (head, m) => [head, number(m.allowed), number(m.refused), number(m.degraded), duration(m.p99)];
  const sum = (what) => a[what].reduce((x, y) => x + y, 0);
  rows("minutes", [...all].reverse().map(([minute, m]) => row(tick(minute), m)));
  rows($("minutes").tFoot, [row("All", { allowed: sum("allowed"), refused: sum("refused"), degraded: sum("degraded"), p99: Math.max(...a.p99) || null })]);
}

// ---- the ring and its members ----

function ring({ cluster, activity }) {
  const owners = cluster.members.filter((m) => m.owned > 0);
  const all = owners.reduce((n, m) => n + m.owned, 0);
  const moving = (name) => activity.members.find((m) => m.name === name)?.moving ?? 0;
  let from = 0;
  const arcs = owners.map((m) => {
    const arc = { name: m.name, from: from / all, share: m.owned / all, moving: Math.min(moving(m.name), m.owned) / all, slow: faultsOf(m, cluster).includes("slow") };
    from += m.owned;
    return arc;
  });
  const svg = $("shares");
  if (!svg.firstChild) svg.append(draw("g"), draw("g"), draw("g"), draw("text"));
  const [shares, moves, names, count] = svg.children;
  const middle = { x: 176, y: 125 };
  const circle = (radius) => () => {
    const node = draw("circle");
    for (const [name, value] of Object.entries({ cx: middle.x, cy: middle.y, r: radius, pathLength: 1, transform: `rotate(-90 ${middle.x} ${middle.y})` })) node.setAttribute(name, value);
    return node;
  };
  const dash = (node, from, length) => {
    node.style.strokeDasharray = `${Math.max(0, length)} 1`;
    node.style.strokeDashoffset = -from;
  };
  const gap = arcs.length > 1 ? Math.min(0.004, 0.2 / arcs.length) : 0;
  children(shares, arcs, circle(76), (node, a) => {
    dash(node, a.from, a.share - gap);
    mark(node, "class", a.slow ? "broken" : "");
  });
  children(moves, arcs, circle(57), (node, a) => dash(node, a.from, a.moving && a.moving - gap));
  const labels = arcs.length > 12 ? [] : arcs.flatMap((a) => {
    const angle = 2 * Math.PI * (a.from + a.share / 2);
    const [x, y] = [Math.sin(angle), -Math.cos(angle)];
    const at = { x: middle.x + 97 * x, y: middle.y + 100 * y + 8 * y, anchor: Math.abs(x) < 0.3 ? "middle" : x > 0 ? "start" : "end" };
    const name = a.name.length > 12 ? a.name.slice(0, 11) + "…" : a.name;
    return [{ ...at, y: at.y - 2, text: name }, { ...at, y: at.y + 12, text: percent(a.share, 1) }];
  });
  children(names, labels, () => draw("text"), (node, label) => {
    mark(node, "x", label.x.toFixed(1));
    mark(node, "y", label.y.toFixed(1));
    mark(node, "text-anchor", label.anchor);
    write(node, label.text);
  });
  mark(count, "x", middle.x);
  mark(count, "y", middle.y + 5);
  write(count, `${cluster.members.filter((m) => m.state === "active").length} active`);
  const n = activity.members.reduce((n, m) => n + m.moving, 0);
  write($("moves"), n > 0 ? `${number(n)} of ${number(all)} partitions are moving` : `${number(all)} partitions, none is moving`);
}

const faultsOf = (member, { faults }) => faults.filter((f) => f.member === member.name).map((f) => f.kind.replace("_", " "));

function members({ cluster, activity }) {
  const all = cluster.members.reduce((n, m) => n + m.owned, 0);
  const zoned = cluster.members.some((m) => m.availability_zone);
  $("zone").hidden = !zoned;
  rows("members", cluster.members.map((m) => {
    const now = activity.members.find((a) => a.name === m.name);
    const faults = faultsOf(m, cluster);
    return [
      m.name === cluster.name ? m.name : { text: m.name, link: pageOf(m) },
      { text: m.name === cluster.primary ? `${m.state}, primary` : m.state, kind: "word" },
      { text: faults.join(", ") || "none", kind: "word" + (faults.length ? " broken" : "") },
      percent(m.owned, all),
      now ? perSecond(now.decided / 60) : "–",
      m.live_buckets === null ? "–" : number(m.live_buckets),
      now ? duration(now.replication_lag) : "–",
      now ? number(now.moving) : "–",
      { text: m.policy.slice(0, 8), kind: "word hash" },
      { text: m.version, kind: "word" },
      ...(zoned ? [{ text: m.availability_zone ?? "–", kind: "word" }] : []),
    ];
  }));
  children($("cluster-notes"), cluster.notes ?? [], () => create("p"), (node, note) => write(node, note.text + "."));
}

function namespaces() {
  const all = allNamespaces();
  $("namespaces").hidden = all.length < 2;
  rows("namespace-list", all.map((ns) => [
    ns.namespace || "default",
    ns.unavailable ? { text: "unavailable: this node has no valid file", kind: "word broken" } : { text: "in force", kind: "word" },
    ns.unavailable ? "–" : whole.format(ns.routes.length),
    ns.unavailable ? "–" : whole.format(ns.buckets.filter((b) => !isGlobal(b.bucket)).length),
    { text: ns.shared_buckets?.join(", ") ?? "–", kind: "word" },
  ]));
}

// ---- regular updates ----

let last = null; // the data of the last update
let next = 0; // timer of the next update

function show(data) {
  last = data;
  const { session } = data;
  write($("seen"), `Cluster ${session.label}, as ${session.node} sees it, ${clock(data.at, exact)}`);
  document.body.classList.toggle("support", session.support);
  showAuthor(session.author);
  if (session.support) document.title = `Cluster ${session.label}`;
  else showCluster(data);
  document.body.classList.remove("lost");
  $("main").hidden = false;
  $("login").hidden = true;
  $("forget").hidden = !sessionStorage.getItem("token");
  setNodeTime(Math.floor(Date.parse(session.time) / 1000));
  adaptSearch(session.proxy);
  showLatestStart(session.latest_start);
  updateCustomer();
  updateQuotas();
}

function showCluster(data) {
  showMessages(verdict(data));
  for (const part of [harm, strips, minutes, ring, members, namespaces, showTop]) part(data);
  arrange(data.cluster.faults.length > 0);
}

// arrange moves the members and the ring up during a fault, to just below the charts.
// The elements move, so that keyboards and screen readers follow the same order.
function arrange(hasFault) {
  const above = $(hasFault ? "decisions" : "blocked");
  if (above.nextElementSibling !== $("cluster")) above.after($("cluster"));
}

// showAuthor fills in the name of the token, because the node then ignores any other.
function showAuthor(name) {
  if (name || $("author").readOnly) $("author").value = name ?? "";
  $("author").readOnly = $("refund-author").readOnly = Boolean(name);
}

function showMessages(messages) {
  children($("verdict"), messages, () => create("li"), (node, { kind, parts }) => {
    mark(node, "class", kind);
    children(node, parts, () => create("a"), (part, item) => {
      const { text, link, changes } = typeof item === "object" ? item : { text: item };
      mark(part, "href", link);
      mark(part, "aria-live", changes && "off");
      write(part, text);
    });
  });
  document.title = `${$("verdict").firstChild.textContent} ${last.session.label}`;
}

// showLost reports that the node does not answer, with links to the others.
function showLost() {
  if (!last) write($("seen"), "This node does not answer. The page keeps trying.");
  if (!last || document.body.classList.contains("lost")) return;
  document.body.classList.add("lost");
  const { name, members } = last.cluster ?? { name: last.session.node, members: [] };
  const others = members.filter((m) => m.name !== name && m.state === "active").flatMap((m) => [" ", { text: m.name, link: pageOf(m) }]);
  const text = `${name} does not answer. The data is of ${clock(last.at, exact)}.` + (others.length ? " Other nodes:" : "");
  showMessages([{ kind: "broken", parts: [text, ...others] }]);
}

async function readCluster() {
  const [cluster, activity, top, { blocks }] = await Promise.all(["v1/cluster", "v1/activity", "v1/top?busiest=true", "v1/blocks"].map(get));
  return { cluster, activity, top, blocks };
}

async function update() {
  let data = null;
  try {
    const session = await get("v1/session"); // first alone: without a token, one request is enough
    const overview = session.support ? {} : await readCluster();
    await learn(session.policy);
    data = { session, ...overview, at: Date.now() / 1000 };
  } catch (error) {
    if (error instanceof AccessError) return login(error.message);
  }
  clearTimeout(next); // of an update that ran at the same time
  if (!document.hidden) next = setTimeout(update, interval);
  if (data) show(data);
  else showLost();
}

$("login").addEventListener("submit", (event) => {
  event.preventDefault();
  sessionStorage.setItem("token", $("token").value.trim());
  $("token").value = "";
  update();
});
$("forget").addEventListener("click", () => {
  sessionStorage.removeItem("token");
  location.reload();
});
document.addEventListener("visibilitychange", () => document.hidden || update());
update();
