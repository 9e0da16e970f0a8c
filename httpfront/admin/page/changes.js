// Helpers for the forms and buttons that change a customer.

import { $, AccessError, call, login, mark, write } from "./shared.js";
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

// caveats returns the ways in which an answered change is not safe yet, or may not be what was meant.
function caveats({ storage, unreached, effect }) {
  return [
    effect?.locked_out > 0 && "This locks the customer out now.",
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
