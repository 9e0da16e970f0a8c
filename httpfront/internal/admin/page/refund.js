// This dialog refunds units in one limit of a customer, or resets it.

import { attempt, confirmed, report } from "./changes.js";
import { allBuckets } from "./limits.js";
import { $, mark, read, whole, write } from "./shared.js";
import { labelOf, paramsOf } from "./subjects.js";
import { InputError, parseAmount } from "./values.js";

// The policy may require an address of each request. It is in the key of a limit only if the view has one.
const anyAddress = "192.0.2.1";

let previous = []; // the customer's counts in the previous period
let shown = null; // the limit in the dialog, its bucket, and its count in the previous period

export function setPrevious(usage) {
  previous = usage;
}

// canRefund reports whether a limit is a customer's, and a request can name its counter by the bucket.
export const canRefund = ({ bucket, key, rule, estimated }) =>
  bucket !== "global" && !rule && !estimated && !key.route && Object.keys(key).length > 0;

// offerPlans asks what the customer's requests bring. A window keeps only the spent share of its limit, so a unit of a
// smaller limit would return too much.
function offerPlans({ kind, assumed, source }, { plans = [] }) {
  const choices = source.override ? [] : plans;
  const options = [
    choices.length > 0 && new Option("Choose…", ""),
    new Option(choices.length ? "No plan" : "No limit of their own", "none"),
    ...choices.map((plan) => new Option(`The plan ${plan}`, `flag ${plan}`)),
    new Option("A limit of their own…", "own"),
  ];
  const isUnknown = kind === "window" && assumed;
  $("refund-plan").replaceChildren(...(isUnknown ? options.filter(Boolean) : [new Option("", "none")]));
  $("refund-plan").parentElement.hidden = !isUnknown;
}

// offerRefund opens the dialog for a limit of /v1/why.
export function offerRefund(limit, { ip }) {
  const bucket = allBuckets().find((b) => b.bucket === limit.bucket);
  const hasCost = bucket.counts !== "requests";
  // Only a cost can go to an earlier period.
  const earlier = hasCost && previous.find((u) => u.bucket === limit.bucket && JSON.stringify(u.key) === JSON.stringify(limit.key));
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
  const reason = $("refund-reason").value.trim();
  if (!reason) throw new InputError("refund-reason", "Say why, such as a ticket.");
  return reason;
}

function readPositive(id) {
  const amount = parseAmount($(id));
  if (amount === 0) throw new InputError(id, "Write at least 1.");
  return amount;
}

// readRequest returns a request for the count in the dialog.
function readRequest(fields) {
  const { bucket, key } = shown.limit;
  const { account, credential, application } = key;
  const [, flag] = $("refund-plan").value.match(/^flag (.*)/) ?? [];
  const caller = { account, credential, application, ip: shown.ip ?? anyAddress, flags: flag && [flag] };
  const limits = $("refund-plan").value === "own" ? { [bucket]: readPositive("refund-limit") } : undefined;
  return { buckets: [bucket], params: paramsOf(key), caller, limits, known: true, ...fields };
}

// readRefund returns the request, and its units unless it is for one request.
function readRefund() {
  if (!$("refund-plan").value) throw new InputError("refund-plan", "weir cannot know this, and it decides how much a request is worth.");
  if (!shown.hasAmount) return { request: readRequest({ action: "refund" }) };
  const amount = readPositive("refund-amount");
  const [, name] = shown.bucket.counts.match(/^costs\.(.*)/) ?? [];
  const fields = { action: "refund", ...(name ? { costs: { [name]: amount } } : { cost: amount }) };
  if ($("refund-period").value) fields.reserved_at = new Date(Date.parse(shown.earlier.ends) - 1000).toISOString();
  return { request: readRequest(fields), amount };
}

function readReset() {
  if ($("refund-period").value) throw new InputError("refund-amount", "The previous period cannot be reset. Refund its units.");
  return { request: readRequest({ action: "reset" }), lacksPlan: !$("refund-plan").value };
}

// readCount returns the count of this moment. If there is none, it reports why.
async function readCount(request) {
  const { answer, problem } = await read("v1/counts", request);
  const [count] = answer?.counts ?? [];
  if (!count) report(`Nothing changed: ${problem ?? `the ${request.action} would touch no bucket.`}`, "broken");
  return count;
}

// send sends a change once, and reports its outcome.
async function send({ request, reason }, done) {
  const query = new URLSearchParams({ by: $("author").value.trim(), reason });
  const { answer, problem, isRefused } = await read(`v1/decide?${query}`, request, { timeout: 15000 });
  if (isRefused) report(`Nothing changed: ${problem}`, "broken");
  else if (answer?.degraded && answer.warning) report(`Degraded: ${answer.warning}.`, "broken");
  else if (!answer || answer.degraded)
    report(`No clear answer. The ${request.action} may have been made; look at the history before you repeat it.`, "broken");
  else if (!answer.buckets.length) report(`Nothing changed: the ${request.action} touched no bucket.`, "broken");
  else report(done);
}

// refund asks first if it would empty the count, and again if the count has grown meanwhile.
async function refund(change, mustAsk = false) {
  const { request, amount, bucket, customer } = change;
  const where = `${request.reserved_at ? "of the previous period " : ""}in ${bucket}`;
  let count = await readCount(request);
  const empties = count?.used > 0 && count.used <= (amount ?? 1);
  if (empties || (count && mustAsk)) {
    const units = empties ? `all ${whole.format(count.used)} used` : whole.format(amount);
    if (!(await confirmed(`Refund ${units} ${where} for ${customer}?`, "Refund"))) return;
    const agreed = count.used;
    count = await readCount(request); // the answer has taken time
    if (empties && amount > agreed && count?.used > agreed) return refund(change, true);
  }
  if (!count) return;
  if (count.unread) return report("Nothing changed: weir could not read the count. Try again.", "broken");
  if (count.used === 0) return report(`Nothing changed: ${customer} has used nothing ${where}.`);
  await send(change, `Refunded ${amount ? whole.format(Math.min(amount, count.used)) : "one request"} ${where} for ${customer}.`);
}

async function reset(change) {
  const { request, lacksPlan, bucket, customer } = change;
  const count = await readCount(request);
  if (!count) return;
  const what = lacksPlan || count.unread ? "the count" : `${whole.format(count.used)} used`;
  const question = `Erase ${what} in ${bucket} for ${customer}${count.penalized ? ", and lift its block" : ""}?`;
  if (await confirmed(question, "Reset")) await send(change, `Reset the count in ${bucket} for ${customer}.`);
}

$("refund-form").addEventListener("submit", (event) => {
  event.preventDefault();
  const isReset = event.submitter === $("refund-reset");
  const { bucket, key } = shown.limit;
  adapt();
  attempt(async () => {
    const change = { ...(isReset ? readReset() : readRefund()), reason: readReason(), bucket, customer: labelOf({ params: key }) };
    $("author").value = $("refund-author").value;
    $("refund").close();
    await (isReset ? reset(change) : refund(change));
    document.dispatchEvent(new Event("customerchange"));
  });
});
$("refund-form").addEventListener("input", adapt);
$("refund-cancel").addEventListener("click", () => $("refund").close());
