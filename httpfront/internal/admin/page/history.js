// This part shows the past of a customer: the counts of the previous period, and who has changed what.

import { nameOf, useOf } from "./bars.js";
import { allBuckets } from "./limits.js";
import { $, authorOf, read, rows, whole, write } from "./shared.js";
import { isCustomer, queryOf } from "./subjects.js";
import { dateOf } from "./values.js";

const word = (text) => ({ text: text || "–", kind: "word" });

// isReported reports whether a reported bucket has the subject in its key.
function isReported({ account, params = {} }) {
  const parts = account ? ["caller", "account"] : Object.keys(params).map((name) => `params.${name}`);
  const has = (b) => (b.key ?? ["caller"]).some((part) => parts.includes(part)) || b.params.some((name) => Object.hasOwn(params, name));
  return allBuckets().some((b) => b.report && has(b));
}

// readPast returns the answers about a subject's past. A subject may have neither.
export async function readPast(subject) {
  const ask = (path, more) => read(`${path}?${new URLSearchParams({ ...queryOf(subject), ...more })}`);
  const [history, previous] = await Promise.all([
    isCustomer(subject) && ask("v1/history"),
    isReported(subject) && ask("v1/usage", { previous: true, limit: 200 }),
  ]);
  const isShown = ({ key }) =>
    Object.entries(subject.params ?? {}).every(([name, value]) => (key[`params.${name}`] ?? key[name]) === value);
  return { history, previous: previous && { ...previous, usage: previous.answer?.usage.filter(isShown) ?? [] } };
}

function changeRow({ at, action, units, name, before, after, by, verified, reason }) {
  const what = [action, units && `${whole.format(units)} in`, name].filter(Boolean).join(" ");
  return [dateOf(at), word(authorOf({ by: by ?? "unknown", verified })), word(what), word(before), word(after), word(reason)];
}

function showHistory({ answer, problem }) {
  const changes = answer?.changes ?? [];
  rows("history", changes.map(changeRow));
  $("history").hidden = changes.length === 0;
  write($("history-note"), problem ? `No history: ${problem}` : changes.length ? "" : "No changes.");
}

function showPrevious({ answer, problem, usage }, subject) {
  const row = (u) => [nameOf(u, subject), useOf(u), dateOf(u.ends)];
  rows("previous", usage.map(row));
  $("previous").hidden = usage.length === 0;
  const doubt = answer?.incomplete.length ? `This list is incomplete: ${answer.incomplete.join("; ")}.` : "";
  write($("previous-note"), problem ? `No counts: ${problem}` : doubt || (usage.length ? "" : "No count."));
}

// showPast shows a result of readPast.
export function showPast({ history, previous }, subject) {
  $("changed-by").hidden = !history;
  $("before").hidden = !previous;
  if (history) showHistory(history);
  if (previous) showPrevious(previous, subject);
}
