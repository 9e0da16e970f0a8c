// This dialog refunds units in one limit of a customer, or resets it.

import { confirmed } from "./changes.js";
import { allBuckets } from "./limits.js";
import { $, list, mark, read, whole, write } from "./shared.js";
import { labelOf, paramsOf } from "./subjects.js";
import { InputError, parseAmount } from "./values.js";

// The policy may require an address of each request. It is not in the key of a customer's limit.
const anyAddress = "192.0.2.1";

let previous = []; // the customer's counts in the previous period
let shown = null; // the limit in the dialog, its bucket, and its count in the previous period

export function setPrevious(usage) {
  previous = usage;
}

// canRefund reports whether a request can name the counter of a limit by its bucket.
export const canRefund = ({ bucket, key }) => bucket !== "global" && !key.route;

// offerRefund opens the dialog for a limit of /v1/why.
export function offerRefund(limit) {
  const bucket = allBuckets().find((b) => b.bucket === limit.bucket);
  const hasCost = bucket.counts !== "requests";
  // Only a cost can go to an earlier period.
  const earlier = hasCost && previous.find((u) => u.bucket === limit.bucket && JSON.stringify(u.key) === JSON.stringify(limit.key));
  shown = { limit, bucket, earlier, hasAmount: hasCost || Boolean(bucket.period || bucket.kind) };
  $("refund-form").reset();
  clearErrors();
  write($("refund-title"), `Refund or reset ${limit.bucket} for ${labelOf({ params: limit.key })}`);
  write($("refund-do"), shown.hasAmount ? "Refund" : "Refund one request");
  $("refund-do").hidden = $("refund-do").disabled = Boolean(bucket.hold);
  $("refund-amount").parentElement.hidden = !shown.hasAmount || Boolean(bucket.hold);
  $("refund-period").parentElement.hidden = !earlier;
  $("refund-author").value = $("author").value;
  $("refund").showModal();
}

function clearErrors() {
  for (const id of ["refund-amount", "refund-reason"]) {
    mark($(id), "aria-invalid", false);
    write($(`${id}-error`), "");
  }
}

function readReason() {
  const reason = $("refund-reason").value.trim();
  if (!reason) throw new InputError("refund-reason", "Say why, such as a ticket.");
  return reason;
}

// readRefund returns the fields of the request, and the words for it.
function readRefund() {
  if (!shown.hasAmount) return { fields: { action: "refund" }, done: "Refunded one request" };
  const amount = parseAmount($("refund-amount"));
  if (amount === 0) throw new InputError("refund-amount", "Write at least 1.");
  const [, name] = shown.bucket.counts.match(/^costs\.(.*)/) ?? [];
  const fields = { action: "refund", ...(name ? { costs: { [name]: amount } } : { cost: amount }) };
  if (!$("refund-period").value) return { fields, done: `Refunded ${whole.format(amount)}` };
  fields.reserved_at = new Date(Date.parse(shown.earlier.ends) - 1000).toISOString();
  return { fields, done: `Refunded ${whole.format(amount)} of the previous period` };
}

function readReset() {
  if ($("refund-period").value) throw new InputError("refund-amount", "The previous period cannot be reset. Refund its units.");
  return { fields: { action: "reset" }, done: "Reset the count" };
}

// send sends the change once, and returns its outcome.
async function send({ fields, done }, reason) {
  const { bucket, key } = shown.limit;
  const { account, credential, application } = key;
  const caller = account && { account, credential, application, ip: anyAddress };
  const query = new URLSearchParams({ by: $("author").value.trim(), reason });
  const request = { buckets: [bucket], params: paramsOf(key), caller, known: true, ...fields };
  const { answer, problem, isRefused } = await read(`v1/decide?${query}`, request, { timeout: 15000 });
  if (isRefused) return { text: `Nothing changed: ${problem}` };
  if (answer?.degraded && answer.warning) return { text: `Degraded: ${answer.warning}.` };
  if (!answer || answer.degraded)
    return { text: `No clear answer. The ${fields.action} may have been made; look at the history before you repeat it.` };
  if (!answer.buckets.length) return { text: `Nothing changed: the ${fields.action} touched no bucket.` };
  return { text: `${done} in ${list(answer.buckets.map((b) => b.bucket))} for ${labelOf({ params: key })}.`, isDone: true };
}

$("refund-form").addEventListener("submit", async (event) => {
  event.preventDefault();
  const isReset = event.submitter === $("refund-reset");
  let change;
  let reason;
  clearErrors();
  try {
    change = isReset ? readReset() : readRefund();
    reason = readReason();
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    write($(`${error.id}-error`), error.message);
    mark($(error.id), "aria-invalid", true);
    return $(error.id).focus();
  }
  $("author").value = $("refund-author").value;
  $("refund").close();
  const { bucket, key, used } = shown.limit;
  if (isReset && !(await confirmed(`Erase ${whole.format(used)} used in ${bucket} for ${labelOf({ params: key })}?`, "Reset"))) return;
  write($("saved"), "");
  const { text, isDone } = await send(change, reason);
  write($("saved"), text);
  mark($("saved"), "class", !isDone && "broken");
  $("saved").focus();
  document.dispatchEvent(new Event("customerchange"));
});
$("refund-form").addEventListener("input", clearErrors);
$("refund-cancel").addEventListener("click", () => $("refund").close());
window.addEventListener("hashchange", () => $("refund").close());
