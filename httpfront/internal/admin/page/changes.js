// Helpers for the forms and buttons that change a customer.

import { $, AccessError, call, login, mark, read, whole, write } from "./shared.js";
import { InputError } from "./values.js";

// confirmed asks a question in a dialog, which begins with the focus on Cancel.
export function confirmed(question, verb) {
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

function report(text, kind) {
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

// send sends a change once, reports its outcome, and returns whether it is done. If the node objects to a field for which
// inputs has an id, send throws an InputError. done is the report, or a function that makes it of the answer.
export async function send({ method = "POST", path, query = {}, body, inputs = {}, done }) {
  const url = `${path}?${new URLSearchParams({ ...query, by: $("author").value.trim() })}`;
  let response;
  let answer;
  try {
    response = await call(url, body && JSON.stringify(body), { method, timeout: 15000 });
    answer = await response.json();
  } catch (error) {
    if (error instanceof AccessError) {
      login(error.message);
      report("Nothing changed: the node refused the token.", "broken");
      return false;
    }
  }
  if (!answer || response.status >= 500) {
    const why = answer?.detail ? ` (${answer.detail})` : "";
    report(`No clear answer${why}. The change may have been made; look at this view before you repeat it.`, "broken");
  } else if (response.ok) {
    report([typeof done === "function" ? done(answer) : done, ...caveats(answer)].join(" "), caveats(answer).length > 0 && "refusal");
  } else {
    const id = inputs[answer.field?.split(".")[0]];
    if (id) throw new InputError(id, sentence(answer.detail));
    report(`Nothing changed: ${answer.field ? `${answer.field}: ` : ""}${answer.detail}.`, "broken");
  }
  document.dispatchEvent(new Event("customerchange"));
  return Boolean(answer) && response.ok;
}

let isBusy = false;

// attempt runs one change at a time, and shows an InputError beside its field.
export async function attempt(change) {
  if (isBusy) return;
  isBusy = true;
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
