// Helpers for the forms and buttons that change a customer.

import { $, AccessError, call, login, mark, read, whole, write } from "./shared.js";
import { InputError } from "./values.js";

let hasLeft = false; // the view of the latest attempt

// A question is about the view in which it arose.
window.addEventListener("hashchange", () => {
  hasLeft = true;
  for (const dialog of document.querySelectorAll("dialog")) dialog.close();
});

// confirmed asks a question of an attempt in a dialog, which begins with the focus on Cancel.
export function confirmed(question, verb) {
  if (hasLeft) return false;
  write($("sure-question"), question);
  write($("sure-yes"), verb);
  $("sure").returnValue = "";
  $("sure").showModal();
  return new Promise((resolve) => $("sure").addEventListener("close", () => resolve($("sure").returnValue === "yes"), { once: true }));
}

$("sure-no").addEventListener("click", () => $("sure").close());
// The first click of a double click has opened the dialog.
$("sure-yes").addEventListener("click", ({ detail: clicks }) => clicks > 1 || $("sure").close("yes"));

export function clearErrors() {
  for (const input of $("change").querySelectorAll("[aria-invalid]")) {
    mark(input, "aria-invalid", false);
    write($(`${input.id}-error`), "");
  }
}

export function report(text, kind) {
  write($("saved"), text);
  mark($("saved"), "class", kind);
  $("saved").focus();
}

const sentence = (text) => `${text.replace(/^./, (c) => c.toUpperCase())}${text.endsWith("?") ? "" : "."}`;

// lockoutOf says how many customers an effect locks out, or else returns "".
function lockoutOf({ locked_out: count, changes, unchecked, incomplete }) {
  const bansUncounted = changes.some((c) => c.unknown && c.after.refuses && !c.before.refuses);
  const isUncertain = bansUncounted || unchecked.length + incomplete.length > 0;
  if (count === 0) return isUncertain ? "This may lock out customers whom weir cannot count." : "";
  return `This locks out ${isUncertain ? "at least " : ""}${whole.format(count)} ${count === 1 ? "customer" : "customers"}.`;
}

// harmOf tries an override without setting it. It returns a warning if that may lock customers out, or else "". The node
// refuses an invalid override again when it is sent.
export async function harmOf(override) {
  const { answer, isRefused } = await read("v1/overrides?dry_run=true&effect=true", override, { timeout: 15000 });
  if (answer) return lockoutOf(answer.effect);
  return isRefused ? "" : "weir could not check whether this locks customers out.";
}

// caveats returns the ways in which an answered change is not safe yet, or may not be what was meant.
function caveats({ storage, unreached, effect }) {
  return [
    effect?.locked_out > 0 && lockoutOf(effect),
    ...(effect?.warnings ?? []).map(sentence),
    storage === "memory" && "The change is in memory only, and lost when all nodes stop. Run nodes with --snapshot.",
    storage === "one_disk" && "The change is on one disk only, because no second one could be reached.",
    unreached > 0 && `${unreached} ${unreached === 1 ? "node does" : "nodes do"} not have it yet.`,
  ].filter(Boolean);
}

// exchange returns the status and the body of an answer, or neither.
async function exchange(url, body, method) {
  try {
    const response = await call(url, body && JSON.stringify(body), { method, timeout: 15000 });
    return { status: response.status, answer: await response.json() };
  } catch (error) {
    if (!(error instanceof AccessError)) return {};
    login(error.message);
    return { status: 401, answer: { detail: "the node refused the token" } };
  }
}

// send sends a change once, reports its outcome, and returns whether it is done. The block of an account has several bodies.
// If the node objects to a field for which inputs has an id, send throws an InputError. done is the report, or a function
// that makes it of the answer. gone is the report if there was nothing to remove.
export async function send({ method = "POST", path, query = {}, body, bodies = [body], inputs = {}, done, gone }) {
  const url = `${path}?${new URLSearchParams({ ...query, by: $("author").value.trim() })}`;
  const answers = [];
  let last;
  for (const each of bodies) {
    last = await exchange(url, each, method);
    if (last.status !== 200) break;
    answers.push(last.answer);
  }
  const { status, answer } = last;
  if (!answer || status >= 500) {
    const why = answer?.detail ? ` (${answer.detail})` : "";
    report(`No clear answer${why}. The change may have been made; look at this view before you repeat it.`, "broken");
  } else if (status !== 200) {
    const id = inputs[answer.field?.split(".")[0]];
    if (id && !answers.length) throw new InputError(id, sentence(answer.detail));
    const outcome = answers.length ? `Done for only ${answers.length} of ${bodies.length} credentials` : "Nothing changed";
    report(`${outcome}: ${answer.field ? `${answer.field}: ` : ""}${answer.detail}.`, "broken");
  } else if (answers.every((a) => (a.was_set ?? a.was_blocked) === false)) {
    report(`Nothing changed: ${gone}.`);
  } else {
    const doubts = [...new Set(answers.flatMap(caveats))];
    report([typeof done === "function" ? done(answer) : done, ...doubts].filter(Boolean).join(" "), doubts.length > 0 && "refusal");
  }
  document.dispatchEvent(new Event("customerchange"));
  return status === 200;
}

let isBusy = false;

// attempt runs one change at a time, and shows an InputError beside its field.
export async function attempt(change) {
  if (isBusy) return;
  isBusy = true;
  hasLeft = false;
  clearErrors();
  write($("saved"), "");
  try {
    await change();
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    write($(`${error.id}-error`), error.message);
    mark($(error.id), "aria-invalid", true);
    $(error.id).focus();
  } finally {
    isBusy = false;
  }
}
