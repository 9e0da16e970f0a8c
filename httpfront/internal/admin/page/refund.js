// This dialog refunds units in one limit of a customer, or resets it.

import { attempt, confirmed, report } from "./changes.js";
import { allBuckets, isGlobal } from "./limits.js";
import { $, mark, read, whole, write } from "./shared.js";
import { labelOf } from "./subjects.js";
import { InputError, parseAmount, parseReason } from "./values.js";

let previous = []; // the customer's counts in the previous period
let shown = null; // the limit in the dialog, its bucket, and its count in the previous period

export function setPrevious(usage) {
  previous = usage;
}

// canRefund reports whether a limit is a customer's count in a bucket, and no estimate.
export const canRefund = ({ bucket, key, rule, estimated }) => !isGlobal(bucket) && !rule && !estimated && Object.keys(key).length > 0;

// offerPlans asks what the customer's requests bring. A window keeps only the spent share of its limit, so a unit of a
// smaller limit would return too much. A ban hides the limit, too.
function offerPlans({ kind, assumed, source, limit }, { plans = [] }) {
  const isBanned = limit === 0;
  const choices = source.override && !isBanned ? [] : plans;
  const options = [
    choices.length > 0 && new Option("Choose…", ""),
    new Option(choices.length ? "No plan" : "No limit of their own", "none"),
    ...choices.map((plan) => new Option(`The plan ${plan}`, `flag ${plan}`)),
    new Option("A limit of their own…", "own"),
  ];
  const isUnknown = kind === "window" && (assumed || isBanned);
  $("refund-plan").replaceChildren(...(isUnknown ? options.filter(Boolean) : [new Option("", "none")]));
  $("refund-plan").parentElement.hidden = !isUnknown;
}

// offerRefund opens the dialog for a limit of /v1/why.
export function offerRefund(limit, { ip }) {
  const bucket = allBuckets().find((b) => b.bucket === limit.bucket);
  const hasCost = bucket.counts !== "requests";
  const earlier = previous.find((u) => u.bucket === limit.bucket && JSON.stringify(u.key) === JSON.stringify(limit.key));
  shown = { limit, bucket, earlier, ip, hasAmount: hasCost || Boolean(bucket.period || bucket.kind) };
  $("refund-form").reset();
  offerPlans(limit, bucket);
  adapt();
  write($("refund-title"), `Refund or reset ${limit.bucket} for ${labelOf({ params: limit.key })}`);
  write($("refund-do"), shown.hasAmount ? "Refund" : "Refund one request");
  $("refund-do").hidden = $("refund-do").disabled = Boolean(bucket.hold);
  $("refund-amount").parentElement.hidden = !shown.hasAmount || Boolean(bucket.hold);
  $("refund-period").parentElement.hidden = !earlier;
  $("refund-author").value = $("author").value;
  $("refund").showModal();
  if (!shown.hasAmount && $("refund-plan").value) $("refund-reason").focus();
}

function adapt() {
  $("refund-limit").parentElement.hidden = $("refund-plan").value !== "own";
  for (const id of ["refund-amount", "refund-plan", "refund-limit", "refund-reason"]) {
    mark($(id), "aria-invalid", false);
    write($(`${id}-error`), "");
  }
}

function readReason() {
  const reason = parseReason($("refund-reason"));
  if (!reason) throw new InputError("refund-reason", "Say why, such as a ticket.");
  return reason;
}

function readPositive(id) {
  const amount = parseAmount($(id));
  if (amount === 0) throw new InputError(id, "Write at least 1.");
  return amount;
}

// readCount returns the fields by which /v1/correct finds the count in the dialog, and measures its units.
function readCount() {
  const { bucket, key, ends } = $("refund-period").value ? shown.earlier : shown.limit;
  const count = { bucket, key, ends, ip: shown.ip };
  const plan = $("refund-plan").value;
  if (plan === "own") return { ...count, limit: readPositive("refund-limit") };
  if (plan === "none") return { ...count, flags: [] };
  return plan ? { ...count, flags: [plan.replace(/^flag /, "")] } : count;
}

function readRefund() {
  if (!$("refund-plan").value) throw new InputError("refund-plan", "weir cannot know this, and it decides how much a request is worth.");
  return { units: shown.hasAmount ? readPositive("refund-amount") : 1, count: readCount() };
}

function readReset() {
  if ($("refund-period").value) throw new InputError("refund-amount", "The previous period cannot be reset. Refund its units.");
  return { count: readCount() };
}

// useOf words a figure of an answer. If the node does not know the limit, the figure is only a share.
const useOf = (used, { share_of: limit }) => (limit ? `${whole.format(Math.ceil((100 * used) / limit))}\u00a0%` : whole.format(used));

// peek returns the count of this moment. If there is nothing to correct, it reports why, and returns nothing.
async function peek({ count, units, where, customer }) {
  const { answer, problem } = await read("v1/correct", { ...count, action: "peek" });
  if (!answer) return report(`Nothing changed: ${problem}`, "broken");
  const liftsBlock = answer.penalized && !units;
  if (answer.before === 0 && !liftsBlock) return report(`Nothing changed: ${customer} has used nothing ${where}.`);
  return answer;
}

// send sends a change once, and reports the use that the node has found before and after it.
async function send({ count, units, reason, where, customer }) {
  const action = units ? "refund" : "reset";
  const query = new URLSearchParams({ by: $("author").value.trim(), reason });
  const { answer, problem, isRefused } = await read(`v1/correct?${query}`, { ...count, action, units }, { timeout: 15000 });
  if (isRefused) return report(`Nothing changed: ${problem}`, "broken");
  if (!answer) return report(`No clear answer. The ${action} may have been made; look at the count before you repeat it.`, "broken");
  const figures = `from ${useOf(answer.before, answer)} to ${useOf(answer.after, answer)}`;
  report(`The use ${where} for ${customer} went ${figures}${answer.penalized && !units ? ", and its block has ended" : ""}.`);
}

// refund asks first if it would empty the count, and again if the count has grown meanwhile.
async function refund(change) {
  const { units, where, customer } = change;
  let found = await peek(change);
  let mustAsk = found?.before <= units;
  while (mustAsk) {
    const agreed = Math.min(found.before, units);
    const what = found.before <= units ? `all ${whole.format(agreed)} used` : whole.format(units);
    if (!(await confirmed(`Refund ${what} ${where} for ${customer}?`, "Refund"))) return;
    found = await peek(change); // the answer has taken time
    mustAsk = found && Math.min(found.before, units) > agreed;
  }
  if (found) await send(change);
}

async function reset(change) {
  const { where, customer } = change;
  const found = await peek(change);
  if (!found) return;
  const question = `Erase ${useOf(found.before, found)} used ${where} for ${customer}${found.penalized ? ", and lift its block" : ""}?`;
  if (await confirmed(question, "Reset")) await send(change);
}

$("refund-form").addEventListener("submit", (event) => {
  event.preventDefault();
  const isReset = event.submitter === $("refund-reset");
  const { bucket, key } = shown.limit;
  adapt();
  attempt(async () => {
    const where = `${$("refund-period").value ? "of the previous period " : ""}in ${bucket}`;
    const change = { ...(isReset ? readReset() : readRefund()), reason: readReason(), where, customer: labelOf({ params: key }) };
    $("author").value = $("refund-author").value;
    $("refund").close();
    await (isReset ? reset(change) : refund(change));
    document.dispatchEvent(new Event("customerchange"));
  });
});
$("refund-form").addEventListener("input", adapt);
$("refund-cancel").addEventListener("click", () => $("refund").close());
