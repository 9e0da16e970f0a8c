// This form adds an override, or blocks a customer.

import { attempt, clearErrors, confirmed, harmOf, send } from "./changes.js";
import { allBuckets, allCredentials } from "./limits.js";
import { asOf, bucketsOf, consequencesOf, effectOf } from "./overrides.js";
import { $, children, create, nodeTime, write } from "./shared.js";
import { isCustomer, labelOf } from "./subjects.js";
import { dateOf, InputError, parseAmount, parseEnd, parseReason } from "./values.js";

// Each kind of change has its fields, a hint, and the terms of its override.
const kinds = {
  extra: {
    title: "Extra units",
    fields: ["amount", "bucket"],
    hint: "They add to the limit, and to other extras.",
    terms: () => ({ extra: { [chosenBucket()]: parseAmount($("amount")) } }),
  },
  limit: {
    title: "Own limit",
    fields: ["amount", "bucket"],
    hint: "It beats the plan and the policy. 0 is a ban.",
    terms: () => ({ limits: { [chosenBucket()]: parseAmount($("amount")) } }),
  },
  plan: {
    title: "Plan",
    fields: ["plan"],
    hint: "A name under flags in the policy, such as PRO. It replaces the plan of requests and of earlier overrides.",
    terms: () => ({ flags: required($("plan"), "Write a plan of the policy.").split(/[\s,]+/) }),
  },
  day: {
    title: "Billing day",
    fields: ["day"],
    hint: "It applies when the running period ends.",
    terms: () => ({ billing_day: Number(required($("day"), "Write a day from 1 to 31.", /^\d\d?$/)) }),
  },
  block: { title: "Block", fields: [], hint: "It needs an end, in at most 30 days." },
};

// The input for each field that the node may object to.
const inputs = { extra: "amount", limits: "amount", flags: "plan", billing_day: "day", until: "until", for: "until", reason: "note" };

const maxBlockReason = 128; // bytes

let subject = null;
let suffix = ""; // of the next override's name

function required({ id, value }, message, pattern = /./) {
  if (!pattern.test(value.trim())) throw new InputError(id, message);
  return value.trim();
}

const chosenBucket = () => required($("bucket"), "Choose a bucket.");

function options(id, pairs) {
  const chosen = $(id).value;
  children(
    $(id),
    pairs,
    () => create("option"),
    (option, [value, text]) => {
      option.value = value;
      write(option, text);
    },
  );
  if (pairs.some(([value]) => value === chosen)) $(id).value = chosen;
}

// endsWithPeriod reports whether the override is to end with the customer's period. Extra units in a period do by default,
// because they would be granted again in the next one.
function endsWithPeriod() {
  const kind = $("kind").value;
  const text = $("until").value.trim();
  if (text !== "") return kind !== "block" && /^period[- ]end$/i.test(text);
  return kind === "extra" && allBuckets().some((b) => b.bucket === $("bucket").value && b.period);
}

// readEnd says how the form reads the field Until.
function readEnd() {
  const examples = "Monday, 3d or 2027-01-04";
  if (endsWithPeriod())
    return `The end of the running period${$("until").value.trim() ? "" : "; or write Monday, 3d, 2027-01-04 or never"}`;
  try {
    const end = parseEnd($("until"), nodeTime());
    if (end) return dateOf(end * 1000);
    if ($("kind").value === "block") return examples;
    return $("until").value.trim() ? "No end" : `${examples}; empty for no end`;
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    return examples; // the operator may still be typing
  }
}

// adapt shows the fields of the chosen kind, and how the form reads the end.
function adapt() {
  const kind = $("kind").value;
  const perCredential = kind === "block" && subject.account;
  const fields = [...kinds[kind].fields, perCredential && "as", perCredential && $("as").value === "bearer" && "app"];
  for (const id of ["amount", "bucket", "plan", "day", "as", "app"]) $(id).parentElement.hidden = !fields.includes(id);
  const scope = subject.ip ? "It covers requests without an account. " : "";
  write($("kind-hint"), scope + kinds[kind].hint);
  write($("add"), kind === "block" ? "Block…" : "Add the override");
  write($("until-hint"), readEnd());
}

// Each override gets a new name, so it never replaces another one. The name stays until the form changes, so that
// sending it again after a lost answer adds nothing.
function rename() {
  suffix = crypto.getRandomValues(new Uint8Array(3)).reduce((text, byte) => text + byte.toString(16).padStart(2, "0"), "");
}

export function resetForm() {
  const author = $("author").value;
  $("change").reset();
  $("author").value = author;
  clearErrors();
  rename();
}

// showForm offers the changes that a subject can have. It preselects the bucket that refuses the subject, or has just done so.
export function showForm({ verdict, refusals }, shown) {
  const isNew = subject !== shown;
  subject = shown;
  const buckets = isCustomer(subject) ? bucketsOf(subject) : [];
  const isCaller = !subject.params && (subject.account || subject.ip || subject.caller_hash);
  const offered = buckets.length ? Object.keys(kinds) : isCaller ? ["block"] : [];
  $("changing").hidden = offered.length === 0;
  if (!offered.length) return;
  const names = buckets.map((b) => b.bucket);
  const pairs = (values) => values.map((value) => [value, value]);
  options(
    "kind",
    offered.filter((kind) => kind !== "day" || buckets.some((b) => b.period === "month")).map((kind) => [kind, kinds[kind].title]),
  );
  options("bucket", names.length === 1 ? pairs(names) : [["", "Choose…"], ...pairs(names)]);
  options("as", [["", "All: the whole account"], ...pairs(allCredentials())]);
  if (isNew) {
    const refusing = [...verdict.limits, ...refusals].find((cause) => names.includes(cause.bucket));
    $("kind").selectedIndex = 0;
    $("bucket").value = refusing?.bucket ?? $("bucket").options[0].value;
    $("as").value = "";
  }
  adapt();
}

async function addOverride() {
  const kind = $("kind").value;
  const terms = kinds[kind].terms();
  const end = !endsWithPeriod() && parseEnd($("until"), nodeTime());
  const ending = endsWithPeriod() ? { until_period_end: true } : { until: end ? new Date(end * 1000).toISOString() : undefined };
  const body = { ...subject, name: `${kind}-${suffix}`, ...terms, ...ending, reason: parseReason($("note")) };
  const done = (answer) => {
    const o = answer.overrides.find(({ name }) => name === body.name) ?? body; // it may have ended already
    return `${labelOf(body)} has ${effectOf(o)}, ${o.until ? `until ${dateOf(o.until)}` : "with no end"}. ${consequencesOf(answer, body)}`.trim();
  };
  const harm = await harmOf(body);
  if (harm && !(await confirmed(`Give ${labelOf(body)} ${effectOf(body)}? ${harm}`, "Add the override"))) return false;
  return send({ path: "v1/overrides", query: { effect: true }, body, inputs, done });
}

async function block() {
  const end = parseEnd($("until"), nodeTime());
  if (!end || end - nodeTime() > 30 * 86400) throw new InputError("until", "A block needs an end within 30 days, such as 1h.");
  const { account, ip } = subject;
  const chosen = account && $("as").value;
  const application = chosen === "bearer" ? $("app").value.trim() : "";
  const ofAccount = (chosen ? [chosen] : allCredentials()).map((credential) => ({ caller: { account, credential, application } }));
  const targets = account ? ofAccount : [ip ? { caller: { ip } } : subject];
  const what = `${labelOf(subject)}${chosen ? asOf({ credential: chosen, application }) : ""} until ${dateOf(end * 1000)}`;
  const terms = { for: `${end - nodeTime()}s`, reason: parseReason($("note"), maxBlockReason) };
  const harm = subject.params ? await harmOf({ ...subject, name: "block", blocked: true, for: terms.for }) : "";
  if (!(await confirmed(`Block ${what}? ${harm}`.trim(), "Block"))) return false;
  return send({ path: "v1/block", bodies: targets.map((target) => ({ ...target, ...terms })), inputs, done: `Blocked ${what}.` });
}

$("change").addEventListener("input", () => {
  clearErrors();
  rename();
  adapt();
});

$("change").addEventListener("submit", (event) => {
  event.preventDefault();
  attempt(async () => {
    if (!(await ($("kind").value === "block" ? block() : addOverride()))) return;
    for (const id of ["amount", "plan", "day", "until", "note"]) $(id).value = "";
    rename();
    adapt();
  });
});
