// This part shows who is refused, by what, and who is busiest: the first of each at a glance, and then the lists.

import { limitOf } from "./bars.js";
import { allBuckets } from "./limits.js";
import { $, authorOf, exact, hour, list, mark, moment, number, percent, read, routeOf, rows, write } from "./shared.js";
import { decodeParams, labelOf, linkTo } from "./subjects.js";

/** @typedef {{text: string, link?: string, kind?: string, note?: string}} Cell */
/** @typedef {{ip?: string, namespace?: string, route?: string, credential?: string, count: number}} Refusal */
/** @typedef {Record<string, any>} Answer An object of the admin API; OpenAPI has its fields. */

const interval = 30000; // milliseconds between two questions about a caller; each asks every node

/** @type {(all?: Answer[]) => Answer[]} */
const ten = (all = []) => all.slice(0, 10);
/** @type {(id: string, isShown: unknown) => void} */
const reveal = (id, isShown) => mark($(id), "hidden", !isShown);
/** @type {(subject: Answer) => Cell} */
const cellOf = (subject) => ({ text: labelOf(subject), link: linkTo(subject) });
/** @type {(key: Answer) => Cell} */
const keyOf = ({ params }) => cellOf({ params: decodeParams(params) });
/** @type {(n: number) => string} */
const refusals = (n) => `${number(n)} ${n === 1 ? "refusal" : "refusals"}`;

/** @type {Map<string, {askedAt: number, refusal?: Refusal}>} The most frequent refusal of each listed caller, by its hash. */
let origins = new Map();

/** @type {Answer} The answer of /v1/top that the page shows. */
let top = {};

// learnOrigins asks where the listed callers come from, and forgets the others.
function learnOrigins() {
  origins = new Map(ten(top.callers).map(({ caller_hash: hash }) => [hash, origins.get(hash) ?? { askedAt: -Infinity }]));
  origins.forEach(async (origin, hash) => {
    if (performance.now() - origin.askedAt < interval) return;
    origin.askedAt = performance.now();
    const { answer } = await read("v1/why", { caller_hash: hash });
    /** @type {Refusal[]} */
    const all = answer?.refusals ?? [];
    all.sort((a, b) => b.count - a.count);
    // The refusals of an address include those of accounts that come from there.
    origin.refusal = all.find((r) => !r.credential) ?? all[0] ?? origin.refusal;
    showCallers();
  });
}

/**
 * callerOf names a caller: by its account if nodes show it, by its address if it has no account, or else by its hash.
 * @type {(caller: Answer) => Cell}
 */
function callerOf({ caller_hash: hash, ip }) {
  const account = top.accounts?.[hash];
  if (account) return cellOf({ account });
  if (ip) return cellOf({ ip });
  return { text: hash, kind: "hash", link: linkTo({ caller_hash: hash }) };
}

/** @type {(caller: Answer) => Cell} */
function refusedOf({ account, caller_hash: hash }) {
  const { ip, namespace, route, credential } = origins.get(hash)?.refusal ?? {};
  const note = [routeOf({ namespace, route }), credential && ip && `from ${ip}`].filter(Boolean).join(" ");
  if (account) return { text: `${labelOf({ account })}, blocked`, link: linkTo({ account }), note };
  return { ...callerOf({ caller_hash: hash, ip: !credential && ip }), note };
}

/** @type {(id: string, cell: Cell, figure?: string) => void} */
function glance(id, { text, link, kind, note }, figure) {
  const [, name, details] = $(id)?.children ?? [];
  write(name, text);
  mark(name, "href", link);
  mark(name, "class", kind);
  write(details, [figure, note].filter(Boolean).join("\n"));
}

/**
 * defaultLimitOf returns the limit that the policy gives a bucket. Plans, overrides and requests may bring other ones.
 * The page knows none for a removed bucket, or for a rule of an allowance or a domain.
 * @type {(name: string) => string}
 */
function defaultLimitOf(name) {
  const bucket = allBuckets().find((b) => b.bucket === name);
  return bucket?.limit === undefined ? "" : `Default limit: ${limitOf(bucket)}`;
}

function showBuckets() {
  /** @type {(b: Answer, remark?: string) => Cell} */
  const cell = ({ bucket }, remark = "") => ({ text: bucket + remark, link: linkTo({ bucket }) });
  const all = [
    ...ten(top.buckets).map((b) => [cell(b), number(b.refused)]),
    ...ten(top.shadow).map((b) => [cell(b, " (shadow mode, so admitted)"), number(b.refused)]),
  ];
  rows("top-buckets", all.length ? all : [["None", ""]]);
  const [first] = top.buckets;
  if (first) glance("first-bucket", { ...cell(first), note: defaultLimitOf(first.bucket) }, refusals(first.refused));
  else glance("first-bucket", { text: "None" });
}

function showCallers() {
  const all = ten(top.callers).map((c) => [refusedOf(c), { text: refusedOf(c).note, kind: "word origin" }, number(c.refused)]);
  rows("top-callers", all.length ? all : [["None", "", ""]]);
  const [first] = top.callers;
  const [key] = ten(top.keys); // such as an organisation, whose refusals are spread over its callers
  if (key?.refused > (first?.refused ?? 0)) glance("first-caller", keyOf(key), refusals(key.refused));
  else if (first) glance("first-caller", refusedOf(first), refusals(first.refused));
  else glance("first-caller", { text: "None" });
  reveal("hashes", document.querySelector("#top-callers .hash, #busy-callers .hash"));
}

function showBusiest() {
  const b = top.busiest;
  const callers = ten(b.callers);
  const networks = ten(b.networks);
  const [first] = [...callers, ...networks];
  reveal("busiest", first);
  reveal("networks", networks.length);
  /** @type {(sender: Answer) => string[]} */
  const counts = ({ requests }) => [number(requests), percent(requests, b.requests)];
  const networkRows = networks.map((n) => [{ text: n.ip, link: linkTo({ ip: n.ip }) }, ...counts(n), number(n.without_account ?? 0)]);
  rows("busy-networks", networkRows);
  rows("busy-callers", callers.length ? callers.map((c) => [callerOf(c), ...counts(c)]) : [["None stands out", "", ""]]);
  const missing = b.missing.length ? ` Requests to ${list(b.missing)} may be missing: no answer.` : "";
  for (const node of document.querySelectorAll(".sample")) write(node, `Estimated from a sample of 1 in ${b.sample} requests.${missing}`);
  const note = b.unexamined > b.requests ? "Most calls are checks or the like, which this does not examine." : "";
  const figure = first && `about ${number(first.requests)} requests, ${percent(first.requests, b.requests)} of all`;
  glance("first-busy", { ...(first ? callerOf(first) : { text: "Nobody stands out" }), note }, figure);
}

/**
 * showList fills the table of a section, and hides the section while the table is empty.
 * @type {(id: string, all: (Cell | string)[][]) => void}
 */
function showList(id, all) {
  reveal(id, all.length);
  rows(`top-${id}`, all);
}

function showOthers() {
  /** @type {(key: Answer) => (Cell | string)[]} */
  const keyRow = (key) => [keyOf(key), number(key.refused)];
  const shadowed = ten(top.shadow_callers).map((c) => [callerOf(c), number(c.refused)]);
  /** @type {(lack: Answer) => string[]} */
  const lackRow = (lack) => [`${lack.bucket} needs ${lack.needs}`, number(lack.requests)];
  const skipped = ten(top.shadow_skipped).map(lackRow);
  const unlisted = ten(top.unlisted).map((u) => [u.route, number(u.requests)]);
  showList("keys", ten(top.keys).map(keyRow));
  showList("shadowed", [...shadowed, ...ten(top.shadow_keys).map(keyRow)]);
  showList("rejected", ten(top.rejected).map(lackRow));
  showList("skipped", skipped);
  showList("unlisted", unlisted);
}

/**
 * blockedOf names the customer of some blocks.
 * @type {(blocks: Answer[]) => Cell}
 */
function blockedOf(blocks) {
  const [{ account, params, network, caller_hash: hash }] = blocks;
  if (network) return cellOf({ ip: network });
  if (params) return cellOf({ params });
  if (!account) return callerOf({ caller_hash: hash });
  const credentials = blocks.map((b) => [b.credential, b.application].filter(Boolean).join(" ")).sort();
  return { text: `${labelOf({ account })} (${credentials.join(", ")})`, link: linkTo({ account }) };
}

/** @type {(blocks: Answer[]) => void} */
function showBlocks(blocks) {
  /** @type {(block: Answer) => string} */
  const story = ({ by, verified, reason }) => [authorOf({ by, verified }), reason].filter(Boolean).join(": ") || "–";
  const alike = Map.groupBy(blocks, (b) => JSON.stringify([b.account ?? b.caller_hash, moment(b.ends_at), story(b)]));
  const all = [...alike.values()].map((same) => [blockedOf(same), moment(same[0].ends_at), { text: story(same[0]), kind: "word" }]);
  reveal("blocked", all.length);
  rows("blocks", all);
}

/** @type {(data: {top: Answer, blocks: Answer[]}) => void} */
export function showTop(data) {
  top = data.top;
  if (!$("overview")?.hidden) learnOrigins();
  showBuckets();
  showBusiest();
  showCallers();
  showOthers();
  showBlocks(data.blocks);
  const span = top.since ? `since ${hour(top.since, exact)}` : `in ${top.seconds / 60} minutes`;
  for (const node of document.querySelectorAll(".span")) write(node, span);
}
