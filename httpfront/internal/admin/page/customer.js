// The view of a customer, or of another subject. The fragment of the URL says which one.

import { showBars } from "./bars.js";
import { resetForm, showForm } from "./form.js";
import { readPast, showPast } from "./history.js";
import { showOverrides } from "./overrides.js";
import { canRefund, setPrevious } from "./refund.js";
import { showRefusals } from "./refusals.js";
import { $, children, clock, create, exact, isSupport, list, mark, read, whole, write } from "./shared.js";
import { hasOnlyParams, isCustomer, labelOf, subjectAt } from "./subjects.js";

const interval = 30000; // milliseconds between two updates; each asks every node

let subject = null;
let askedAt = -Infinity;
let latest = 0; // number of the request whose answer counts

// complete fills in the lists that an answer may lack, and moves the blocks of params to the other blocks.
function complete({ limits = [], overrides = [], incomplete = [], not_examined: unexamined = [], blocks, ...answer }) {
  const ofParams = overrides.filter((o) => o.blocked && !o.inert).map((o) => ({ ...o, ends_at: o.until }));
  const verdict = { limits: [], refusals: [], ...answer.verdict };
  // Only the entries of limits have a window.
  const idOf = ({ bucket, key }) => JSON.stringify([bucket, Object.entries(key).sort()]);
  verdict.limits = verdict.limits.map((cause) => limits.find((l) => idOf(l) === idOf(cause)) ?? cause);
  const others = overrides.filter((o) => !o.blocked);
  return { ...answer, verdict, limits, incomplete, unexamined, blocks: [...blocks, ...ofParams], overrides: others };
}

// isUnknown reports whether weir has nothing about a customer or an address.
function isUnknown({ limits, overrides, blocks, refusals, shadow, missing, incomplete, has_rule_counts: hasRuleCounts }, { previous }) {
  const namesSomebody = subject.account || subject.params || (subject.ip && !subject.ip.includes("/"));
  const traces = [overrides, blocks, refusals, shadow ?? [], previous?.usage ?? [], limits.filter((l) => l.used || l.unread)];
  return Boolean(namesSomebody) && !hasRuleCounts && [...traces, missing, incomplete].every((all) => all.length === 0);
}

// remedyOf says how to lift the blocks that buckets have started.
function remedyOf({ verdict }) {
  const limits = verdict.limits.filter((l) => l.blocked_until);
  const refusals = verdict.refusals.filter((r) => r.blocked_until);
  if (!limits.length && !refusals.length) return "";
  if (!refusals.length && limits.every(canRefund))
    return `To lift this block early, reset ${list(new Set(limits.map((l) => l.bucket)))} below.`;
  const needsAdmin = isSupport() && !(limits.every(canRefund) && refusals.every((r) => r.of_customer));
  return `Only a reset of the bucket lifts its block early. ${needsAdmin ? "Ask an admin" : "weir why prints that command"}.`;
}

function notExamined({ unexamined, verdict, limits, isUnknown }) {
  const names = unexamined.filter((name) => !verdict.refusals.some((r) => r.bucket === name));
  const lacksRefusals = names.length > 0 && hasOnlyParams(subject);
  const shown = names.length > 6 ? [...names.slice(0, 5), `${whole.format(names.length - 5)} more`] : names;
  const assumesPlan = verdict.state === "not_limited" && !isUnknown && limits.some((l) => l.assumed && l.enforced);
  if (assumesPlan) shown.push("plans or limits that requests bring");
  if (lacksRefusals) return `Not examined: ${list(shown)}.`;
  return shown.length && `Not examined, apart from recent refusals: ${list(shown)}.`;
}

function needOfAccount({ need_account: buckets = [] }) {
  const who = buckets.length === 1 ? `${buckets[0]} needs` : `${whole.format(buckets.length)} of them need`;
  return buckets.length && `${who} the account: search for that.`;
}

function notesOf(answer) {
  const { verdict, limits, omitted, missing, incomplete } = answer;
  const isRefused = ["limited", "blocked"].includes(verdict.state); // whatever else weir could examine
  return [
    answer.account && `This caller has the account ${answer.account}.`,
    remedyOf(answer),
    missing.length && `${list(missing)} ${missing.length > 1 ? "do" : "does"} not answer, so refusals may be missing.`,
    ...incomplete.map((why) => `Counts may be too low: ${why}.`),
    omitted && `These are the ${limits.length} fullest of ${whole.format(limits.length + omitted)} limits.`,
    !isRefused && notExamined(answer),
    !isRefused && needOfAccount(answer),
  ].filter(Boolean);
}

// mayPass reports whether a question has failed for a reason that can end, such as a restart of the node.
const mayPass = ({ problem, isRefused }) => problem && !isRefused;

async function load() {
  const request = ++latest;
  askedAt = performance.now();
  const [why, past] = await Promise.all([read("v1/why", { ...subject, limits: true }), readPast(subject)]);
  if (request !== latest) return;
  const { answer: raw, problem } = why;
  if ([why, past.history, past.previous].some(mayPass)) askedAt = -Infinity; // ask again as soon as the node answers the page
  $("standing").hidden = !raw;
  write($("customer-time"), raw ? `at ${clock(Date.now() / 1000, exact)}` : "");
  if (!raw) {
    if ($("main").hidden) askedAt = -Infinity; // ask again after the login
    write($("reason"), `No answer: ${problem}`);
    mark($("reason"), "class", "broken");
    $("doubts").replaceChildren();
    return;
  }
  const answer = complete(raw);
  answer.isUnknown = isUnknown(answer, past);
  showRefusals(answer, subject);
  children($("doubts"), notesOf(answer), () => create("p"), write);
  $("limited").hidden = answer.limits.length === 0;
  $("overridden").hidden = Boolean(subject.bucket || subject.key);
  showBars(answer, subject);
  showOverrides(answer, subject);
  showForm(answer, subject);
  if (isSupport() && !isCustomer(subject)) $("changing").hidden = true;
  showPast(past, subject);
  setPrevious(past.previous ? past.previous.usage : []);
}

// updateCustomer asks the node again if the view is old.
export function updateCustomer() {
  if (subject && performance.now() - askedAt > interval) load();
}

// navigate shows the view that the URL names, or else the overview.
function navigate() {
  subject = subjectAt(location.hash);
  latest++;
  askedAt = -Infinity;
  $("customer").hidden = !subject;
  $("overview").hidden = Boolean(subject);
  if (location.hash === "#try") $("try").open = true;
  if (location.hash === "#cluster") return $("cluster").scrollIntoView();
  if (!subject) return location.hash === "#try" || $("search").focus();
  $("try").open = false;
  $("standing").hidden = true;
  for (const id of ["reason", "saved", "doubts", "customer-time"]) $(id).replaceChildren();
  write($("customer-title"), labelOf(subject));
  resetForm();
  window.scrollTo(0, 0);
  $("customer-title").focus({ preventScroll: true });
  if (!$("main").hidden) load();
}

window.addEventListener("hashchange", navigate);
document.addEventListener("customerchange", () => subject && load());
$("customer-refresh").addEventListener("click", load);
navigate();
