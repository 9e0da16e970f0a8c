// This part of the status page shows what a caller has left, and refunds or resets it.

import { $, AccessError, call, children, create, duration, get, list, login, mark, question, rows, whole, write } from "./shared.js";

// ---- the form ----

let routes = []; // of the policy in force
let buckets = new Map(); // its buckets, by name
let policy = ""; // its hash

// learn fetches the routes and buckets of a new policy. The form begins with a route that has a limit.
export async function learn({ name, members }) {
  const hash = members.find((m) => m.name === name)?.policy ?? policy;
  if (hash === policy) return;
  const answer = await get("v1/routes");
  routes = answer.routes;
  buckets = new Map(answer.buckets.map((b) => [b.bucket, b]));
  policy = hash;
  const names = [...routes.map((r) => r.route), ...buckets.keys()].filter((name) => name !== "global");
  children($("routes"), names, () => create("option"), (option, name) => mark(option, "value", name));
  if (names.includes($("route").value) || $("ask").contains(document.activeElement)) return;
  $("route").value = routes.find((r) => r.buckets.length)?.route ?? names[0] ?? "";
  compose();
}

const countsCost = (name) => buckets.get(name)?.counts === "cost";

// fields shows an input for each name, and returns the names and values of those that are filled in.
function fields(kind, names, title, attributes) {
  children($(kind + "s"), names, () => {
    const field = create("p");
    field.append(create("label"), create("input", { autocomplete: "off", spellcheck: "false", ...attributes }));
    return field;
  }, ({ children: [label, input] }, name) => {
    const id = `${kind}-${name}`;
    if (input.id !== id) input.value = input.defaultValue; // it was for another name
    write(label, title + name);
    mark(label, "for", id);
    mark(input, "id", id);
  });
  return given(names.map((name) => [name, $(`${kind}-${name}`).value]));
}

const given = (entries) => entries.filter(([, value]) => value !== "");

// conditions shows a checkbox for each condition, and returns those that hold.
function conditions(when) {
  children($("conditions"), when, () => {
    const field = create("label");
    field.append(create("input", { type: "checkbox" }), create("span"));
    return field;
  }, (field, name) => {
    const [input, label] = field.children;
    if (input.id !== "when-" + name) input.checked = false; // it was for another condition
    mark(input, "id", "when-" + name);
    write(label, "when " + name);
  });
  return when.filter((name) => $("when-" + name).checked);
}

// compose writes the request with the values of the fields.
function compose() {
  const name = $("route").value.trim();
  const bucket = buckets.get(name);
  const route = routes.find((r) => r.route === name) ?? { params: bucket?.params ?? [], when: [], buckets: [name] };
  const counted = [...new Set([...route.buckets, "global"])].filter((name) => buckets.has(name));
  const params = fields("param", route.params, "", { value: "1" });
  const limits = fields("limit", counted, "Own limit of ", { type: "number", min: 0 });
  const when = conditions(route.when);
  const flags = $("flags").value.split(/[\s,]+/).filter(Boolean);
  $("cost").parentElement.hidden = $("cost").disabled = !counted.some(countsCost);

  const request = bucket ? { buckets: [name] } : { route: name };
  if (params.length) request.params = Object.fromEntries(params);
  if (when.length) request.when = when;
  $("application").parentElement.hidden = $("application").disabled = $("credential").value !== "bearer";
  const identity = $("account").value.trim() ? ["account", "credential", "application", "ip"] : ["ip"];
  request.caller = Object.fromEntries(given(identity.filter((id) => !$(id).disabled).map((id) => [id, $(id).value.trim()])));
  if (flags.length) request.caller.flags = flags;
  if (limits.length) request.limits = Object.fromEntries(limits.map(([name, limit]) => [name, Number(limit)]));
  if ($("cost").value && !$("cost").disabled) request.cost = Number($("cost").value);
  $("body").value = JSON.stringify(request, null, 2);
}

$("ask").addEventListener("input", ({ target }) => {
  $("changes").hidden = true; // the table is about another request now
  if (target.id !== "body") compose();
});
$("ask").addEventListener("submit", (event) => {
  event.preventDefault();
  write($("changed"), "");
  inspect($("body").value);
});

// ---- what the caller has left ----

// inspect shows the decision for a request. It changes nothing, whatever the action in the body.
function inspect(body) {
  $("parts").hidden = true;
  question("v1/inspect", body, $("outcome"), (answer) => {
    explain(answer);
    offerChanges(body, answer.decision.buckets);
  });
}

// note explains a state of a bucket that its numbers do not show well.
function note({ bucket, limit, never, enforced, reset_after: used }) {
  if (enforced === false) return `${bucket}: not enforced, so it refuses nothing.`;
  if (limit === 0) return `${bucket}: the limit 0 is a ban; only another limit lifts it.`;
  if (never) return `${bucket}: the cost is above the limit, so it never fits.`;
  const debt = countsCost(bucket) ? Math.round(limit * (used / buckets.get(bucket).window - 1)) : 0;
  return debt > 0 && `${bucket}: in debt by about ${whole.format(debt)}.`;
}

const notes = ({ degraded, reason, buckets }) => [
  degraded && "A node did not answer or had no room, so buckets may be wrong or missing.",
  reason === "blocked" && "An operator has blocked this caller. A reset does not lift the block.",
  reason === "no_identity" && "The request needs a usable address of the client.",
  !degraded && !reason && !buckets.length && "No bucket counts this request.",
  ...buckets.map(note),
].filter(Boolean);

function explain({ decision, keys, caller_hash: caller }) {
  const outcome = decision.allowed ? "Allowed" : `Refused with ${decision.status}`;
  write($("outcome"), outcome + (decision.degraded ? ", degraded" : ""));
  mark($("outcome"), "class", decision.allowed ? "" : "refusal");
  const place = (b) => keys.find((key) => key.bucket === b.bucket);
  rows("asked", decision.buckets.map((b) => [
    { text: b.bucket, kind: b.allowed ? "" : "refusal" },
    `${whole.format(b.remaining)} of ${whole.format(b.limit)}`,
    b.never || b.limit === 0 ? "never" : b.allowed ? "now" : duration(b.retry_after),
    b.limit === 0 ? "–" : duration(b.reset_after),
    { text: place(b)?.owner || "–", kind: "word" },
    { text: place(b)?.backup || "–", kind: "word" },
  ]));
  children($("notes"), notes(decision), () => create("p"), write);
  const headers = Object.entries(decision.headers);
  write($("headers"), headers.length ? headers.map(([name, value]) => `${name}: ${value}`).join("\n") : "none");
  write($("said"), decision.body ? JSON.stringify(decision.body, null, 2) : "the API's own");
  write($("who"), caller ?? "none; nothing counts for this caller");
  $("parts").hidden = false;
}

// ---- refund and reset ----

let shown = null; // the request in the table, and its buckets
let pending = null; // the change that the dialog asks about

// offerChanges shows the buttons that would change a bucket in the table.
function offerChanges(body, results) {
  const request = JSON.parse(body);
  const refundable = results.filter((b) => b.limit > 0).map((b) => b.bucket);
  shown = {
    body, request, all: results.map((b) => b.bucket),
    byCost: refundable.filter(countsCost), byRequest: refundable.filter((name) => !countsCost(name)),
  };
  $("changes").hidden = !request.caller || !results.length || body !== $("body").value;
  $("refund-cost").hidden = !shown.byCost.length;
  $("refund-request").hidden = !shown.byRequest.length;
  $("units").value = "";
}

// describe names the caller and all else that selects its buckets.
function describe({ caller: { account, credential, application, ip }, params, email }) {
  const caller = account ? `account ${account} (${[credential ?? "session", application].filter(Boolean).join(" ")})` : `address ${ip}`;
  return [caller, ...Object.entries(params ?? {}).map((param) => param.join(" ")), email].filter(Boolean).join(", ");
}

// propose asks whether to make a change. The dialog begins with the focus on Cancel.
function propose(title, action, cost, names) {
  pending = { title, body: shown.body, request: { ...shown.request, action, cost } };
  write($("proposal"), `${title} in ${list(names)} for ${describe(shown.request)}?`);
  write($("confirm"), title);
  $("dialog").showModal();
}

// change sends a change, once, and returns its outcome.
async function change({ title, request }) {
  const unsure = `the ${request.action} may not have reached every bucket. Check what is left before you repeat it.`;
  try {
    const response = await call("v1/decide", JSON.stringify(request));
    const answer = await response.json();
    if (response.status >= 500) return { text: "No answer: " + unsure }; // perhaps from a proxy
    if (!response.ok) return { text: `Nothing changed: ${answer.detail}.` };
    if (answer.degraded) return { text: "Degraded: " + unsure };
    if (!answer.buckets.length) return { text: `Nothing changed: the ${request.action} touched no bucket.` };
    return { text: `${title}: done in ${list(answer.buckets.map((b) => b.bucket))} for ${describe(request)}.`, done: true };
  } catch (error) {
    if (!(error instanceof AccessError)) return { text: "No answer: " + unsure };
    login(error.message);
    return { text: "Nothing changed: the node refused the token." };
  }
}

$("refund-cost").addEventListener("submit", (event) => {
  event.preventDefault();
  const cost = Number($("units").value);
  propose(`Refund ${whole.format(cost)}`, "refund", cost, shown.byCost);
});
$("refund-request").addEventListener("click", () => propose("Refund one request", "refund", undefined, shown.byRequest));
$("reset").addEventListener("click", () => propose("Reset the count", "reset", undefined, shown.all));
$("cancel").addEventListener("click", () => $("dialog").close());
$("confirm").addEventListener("click", async ({ detail: clicks }) => {
  if (clicks > 1) return; // the first click of a double click has opened the dialog
  const { body } = pending;
  $("dialog").close();
  $("changes").hidden = true;
  write($("changed"), "");
  const { text, done } = await change(pending);
  write($("changed"), text);
  mark($("changed"), "class", !done && "broken");
  inspect(body);
});
