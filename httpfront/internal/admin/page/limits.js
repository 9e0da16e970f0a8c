// This part of the status page shows what a caller has left, and refunds or resets it.

import { $, AccessError, call, children, create, duration, get, list, login, mark, moment, question, read, rows, whole, write } from "./shared.js";

// ---- the form ----

// The page knows buckets by the names that operators see, such as shop/user. Only a request in a namespace and its
// answer say user.

let namespaces = []; // of the policy in force, each with its routes and its own buckets; the first is the default one
let buckets = new Map(); // of all namespaces, by name
let credentials = []; // the built-in ones, and those that any namespace declares
let policy = ""; // its hash

const builtInCredentials = ["session", "bot", "bearer", "admin_api_key"];

// learn fetches the routes and buckets of a new policy. The form begins with a route that has a limit.
export async function learn(hash) {
  if (hash === policy) return;
  const answer = await get("v1/routes");
  const [routesIn, bucketsIn] = [answer.routes, answer.buckets].map((all) => Map.groupBy(all, (each) => each.namespace ?? ""));
  namespaces = [{ namespace: "", credentials: answer.credentials }, ...(answer.namespaces ?? [])]
    .map((ns) => ({ ...ns, routes: routesIn.get(ns.namespace) ?? [], buckets: bucketsIn.get(ns.namespace) ?? [] }));
  buckets = new Map(answer.buckets.map((b) => [b.bucket, b]));
  credentials = [...builtInCredentials, ...(answer.credentials ?? [])];
  const before = policy ? $("namespace").value : answer.routes.find((r) => r.buckets.length)?.namespace;
  policy = hash;
  offerNamespaces(before);
  if (offerNames().includes($("route").value) || $("ask").contains(document.activeElement)) return;
  chooseFirstRoute();
  compose();
}

// chosen returns the namespace in the form.
const chosen = () => namespaces.find((ns) => ns.namespace === $("namespace").value) ?? namespaces[0];
// qualify returns the name by which operators know a bucket that a namespace calls name.
const qualify = (name, ns) => (!ns.namespace || ns.shared_buckets?.includes(name) ? name : `${ns.namespace}/${name}`);
// localName is the reverse of qualify.
const localName = (name, { namespace }) => (namespace && name.startsWith(`${namespace}/`) ? name.slice(namespace.length + 1) : name);
// endpoint returns the URL at which the application of a namespace asks.
const endpoint = (path, { namespace }) => (namespace ? `ns/${namespace}/v1/${path}` : `v1/${path}`);
const usableBuckets = (ns) => [...ns.buckets, ...(ns.shared_buckets ?? []).map((name) => buckets.get(name))];

// offerNamespaces shows the choice of a namespace if there are several, and selects one unless it is gone.
function offerNamespaces(selected) {
  children($("namespace"), namespaces, () => create("option"), (option, { namespace, unavailable }) => {
    option.value = namespace;
    write(option, (namespace || "default") + (unavailable ? " (unavailable)" : ""));
  });
  $("namespace").selectedIndex = Math.max(0, namespaces.findIndex((ns) => ns.namespace === selected));
  $("namespace").parentElement.hidden = namespaces.length < 2;
}

// offerNames suggests the routes, buckets and credentials of the chosen namespace. It returns the routes and buckets.
function offerNames() {
  const ns = chosen();
  const names = [...ns.routes.map((r) => r.route), ...usableBuckets(ns).map((b) => b.bucket).filter((name) => !isGlobal(name))];
  children($("routes"), names, () => create("option"), (option, name) => mark(option, "value", name));
  options("credential", [...builtInCredentials, ...(ns.credentials ?? [])]);
  return names;
}

function chooseFirstRoute() {
  $("route").value = chosen().routes.find((r) => r.buckets.length)?.route ?? $("routes").firstChild?.value ?? "";
}

const options = (id, names) => children($(id), names, () => create("option"), write);
const unique = (names) => [...new Set(names)];
const suffixes = (words, prefix) => unique(words.filter((word) => word.startsWith(prefix)).map((word) => word.slice(prefix.length)));
const counts = (name) => buckets.get(name)?.counts ?? "requests";
const keyOf = (name) => buckets.get(name)?.key ?? ["caller"];
export const isBucket = (name) => buckets.has(name);
export const allCredentials = () => credentials;
export const allBuckets = () => [...buckets.values()];
export const allNamespaces = () => namespaces;
export const isGlobal = (name) => localName(name, buckets.get(name) ?? {}) === "global";
// bucketsCalled returns the buckets that operators or their own files call by a name.
export const bucketsCalled = (name) => allBuckets().filter((b) => b.bucket === name || localName(b.bucket, b) === name);

// offer shows a field only if it is needed, and then returns its value.
function offer(id, needed) {
  $(id).parentElement.hidden = $(id).disabled = !needed;
  return (needed && $(id).value.trim()) || undefined;
}

// showBucket fills in the form for a bucket, and shows its state unless that depends on an unknown caller.
export function showBucket(name, params, { account, credential, application }) {
  $("try").open = true;
  offerNamespaces(buckets.get(name).namespace);
  offerNames();
  $("route").value = name;
  $("flags").value = "";
  if (account) [$("account").value, $("credential").value, $("application").value] = [account, credential || "session", application ?? ""];
  compose();
  for (const input of $("ask").querySelectorAll("#limits input, #billing-day")) input.value = ""; // of another customer
  for (const input of $("params").querySelectorAll("input")) input.value = params[input.labels[0].textContent] ?? "";
  compose();
  $("parts").hidden = true;
  write($("outcome"), "");
  write($("changed"), "");
  if (account || $("account").disabled) $("ask").requestSubmit();
  $("route").focus();
  $("try").scrollIntoView();
}

// fields shows an input for each name, and returns the names and values of those that are filled in.
function fields(kind, names, title, attributes, initial = () => "") {
  children($(kind + "s"), names, () => {
    const field = create("p");
    field.append(create("label"), create("input", { autocomplete: "off", spellcheck: "false", ...attributes }));
    return field;
  }, ({ children: [label, input] }, name) => {
    const id = `${kind}-${name}`;
    if (input.id !== id) input.value = initial(name); // it was for another name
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
  const ns = chosen();
  const bucket = buckets.get(qualify(name, ns)) ?? buckets.get(name);
  const listed = ns.routes.find((r) => r.route === name);
  // Other names and paths may match any route.
  const others = usableBuckets(ns).filter((b) => b.key || b.period || b.counts !== "requests").map((b) => b.bucket);
  const route = listed ?? { params: bucket?.params ?? [], when: [], buckets: bucket ? [bucket.bucket] : others };
  const flags = $("flags").value.split(/[\s,]+/).filter(Boolean);
  const needsCaller = !bucket || flags.length > 0 || keyOf(bucket.bucket).some((part) => !part.startsWith("params."));
  const counted = unique([...route.buckets, needsCaller && qualify("global", bucket?.namespace ? bucket : ns)]).filter(isBucket);
  const parts = counted.flatMap(keyOf);
  const object = (entries, convert) => (entries.length ? Object.fromEntries(entries.map(([name, value]) => [name, convert(value)])) : undefined);
  const numeric = (text) => text && Number(text);

  const [, method, path] = name.match(/^(\w+) +(\/.*)/) ?? [];
  const isPath = offer("is-path", path && !listed && !bucket) && $("is-path").checked;
  const request = bucket ? { buckets: [localName(bucket.bucket, ns)] } : isPath ? { method: method.toUpperCase(), path } : { route: name };
  const params = unique([...route.params, ...suffixes(parts, "params.")]);
  request.params = object(fields("param", params, "", {}, (name) => (route.params.includes(name) ? "1" : "")), String);
  const when = conditions(route.when);
  if (when.length) request.when = when;
  const [account, credential, ip] = ["account", "credential", "ip"].map((id) => offer(id, needsCaller));
  const application = offer("application", credential === "bearer" || parts.includes("application"));
  if (needsCaller) request.caller = { account, credential: account && credential, application, ip, flags: flags.length ? flags : undefined };
  request.email = offer("email", parts.includes("email"));
  request.billing_day = numeric(offer("billing-day", counted.some((name) => buckets.get(name).period === "month")));
  const limits = fields("limit", counted, "Own limit of ", { type: "number", min: 0 });
  request.limits = object(limits.map(([name, limit]) => [localName(name, ns), limit]), Number);
  request.cost = numeric(offer("cost", counted.map(counts).includes("cost")));
  request.costs = object(fields("cost", suffixes(counted.map(counts), "costs."), "Cost: ", { type: "number", min: 0 }), Number);
  $("body").value = JSON.stringify(request, null, 2);
}

$("ask").addEventListener("input", ({ target }) => {
  $("changes").hidden = true; // the table is about another request now
  if (target.id === "namespace" && !offerNames().includes($("route").value)) chooseFirstRoute();
  if (target.id !== "body") compose();
});
$("ask").addEventListener("submit", (event) => {
  event.preventDefault();
  write($("changed"), "");
  inspect($("body").value, chosen());
});

// ---- what the caller has left ----

// inspect shows the decision for a request in a namespace. It changes nothing, whatever the action in the body.
function inspect(body, ns) {
  $("parts").hidden = true;
  question(endpoint("inspect", ns), body, $("outcome"), (answer) => {
    for (const b of answer.decision.buckets ?? []) b.bucket = qualify(b.bucket, ns);
    // The answer to checks has their results under another name, and no response.
    answer.decision.buckets ??= answer.decision.checks.map((c, i) => ({ bucket: JSON.parse(body).checks[i].key, ...c }));
    explain(answer);
    offerChanges(body, ns, answer.decision.buckets, !answer.no_reset);
  });
}

// note explains a state of a bucket that its numbers do not show well.
function note({ bucket, limit, never, enforced, debt }) {
  if (enforced === false) return `${bucket}: not enforced, so it refuses nothing.`;
  if (limit === 0) return `${bucket}: the limit 0 is a ban; only another limit lifts it.`;
  if (never) return `${bucket}: the cost is above the limit, so it never fits.`;
  return debt > 0 && `${bucket}: in debt by about ${whole.format(debt)}.`;
}

// usage describes a period or slots.
function usage({ bucket, used, reset_after: rest }) {
  if (used === undefined) return "";
  const { period, zone, hold } = buckets.get(bucket) ?? {};
  const end = moment(new Date(Date.now() + rest * 1000 + 30000).toISOString()); // to the nearest minute
  return `${bucket}: ${whole.format(used)} ${period ? `used. The period (${period}, ${zone}) ends at ${end}` : hold ? "in progress" : "used"}.`;
}

const notes = ({ degraded, reason, buckets }) => [
  degraded && "A node did not answer or was full, so counts may be wrong or missing.",
  reason === "blocked" && "An operator has blocked this caller. A reset does not lift the block.",
  reason === "no_identity" && "The request needs a usable address of the client.",
  !degraded && !reason && !buckets.length && "No bucket counts this request.",
  ...buckets.flatMap((b) => [usage(b), note(b)]),
].filter(Boolean);

function explain({ decision, keys, caller_hash: caller }) {
  const outcome = decision.allowed ? "Allowed" : decision.status ? `Refused with ${decision.status}` : "Refused";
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
  const headers = Object.entries(decision.headers ?? {});
  write($("headers"), headers.length ? headers.map(([name, value]) => `${name}: ${value}`).join("\n") : "none");
  write($("said"), decision.body ? JSON.stringify(decision.body, null, 2) : "the API's own");
  write($("who"), caller ?? "none");
  $("parts").hidden = false;
}

// ---- refund and reset ----

let shown = null; // the request in the table, its namespace and its buckets
let pending = null; // the change that the dialog asks about

// offerChanges shows the buttons that would change a bucket in the table.
function offerChanges(body, ns, results, canReset) {
  const request = JSON.parse(body);
  const refundable = results.filter((b) => b.limit > 0 && !buckets.get(b.bucket)?.hold).map((b) => b.bucket);
  shown = {
    body, request, ns, all: results.map((b) => b.bucket),
    counting: (what) => refundable.filter((name) => counts(name) === what),
    slots: results.map((b) => b.bucket).filter((name) => buckets.get(name)?.hold),
  };
  const costs = unique(refundable.map(counts)).filter((what) => what !== "requests");
  options("counted", costs);
  offer("counted", costs.some((what) => what !== "cost"));
  offer("reserved-at", refundable.some((name) => buckets.get(name)?.period));
  const isOutdated = body !== $("body").value || ns.namespace !== chosen().namespace;
  $("changes").hidden = "operation" in request || "checks" in request || !results.length || isOutdated;
  const shared = shown.all.filter((name) => ns.shared_buckets?.includes(name)); // the node resets none of them in a namespace
  const ofShared = shared.length ? ` For the shared ${list(shared)}, also choose the namespace default.` : "";
  $("reset").hidden = !canReset;
  $("reset-note").hidden = canReset;
  write($("reset-note"), `To reset, enter one bucket.${ofShared}`);
  $("refund-cost").hidden = !costs.length;
  $("refund-request").hidden = !shown.counting("requests").length;
  $("slots").hidden = !shown.slots.length;
  $("units").value = $("reserved-at").value = "";
}

// describe names the caller and all else that selects its buckets.
function describe({ caller: { account, credential, application, ip } = {}, params, email }) {
  const caller = account ? `account ${account} (${[credential ?? "session", application].filter(Boolean).join(" ")})` : ip && `address ${ip}`;
  return [caller, ...Object.entries(params ?? {}).map((param) => param.join(" ")), email].filter(Boolean).join(", ") || "everybody";
}

// propose asks whether to make a change. The dialog begins with the focus on Cancel.
function propose(title, action, fields, names) {
  const reserved = (action === "refund" && $("reserved-at").value.trim()) || undefined;
  const request = { ...shown.request, action, cost: undefined, costs: undefined, hold: undefined, reserved_at: reserved, ...fields };
  pending = { title, body: shown.body, ns: shown.ns, request };
  const shared = names.filter((name) => !keyOf(name).some((part) => part === "caller" || part === "account"));
  write($("proposal"), `${title} in ${list(names)} for ${describe(request)}?${shared.length ? ` Several callers share ${list(shared)}.` : ""}`);
  write($("confirm"), title);
  $("dialog").showModal();
}

const pastTense = { Refund: "Refunded", Reset: "Reset", Release: "Released", Renew: "Renewed" };

// outcomeOf words a change that is done. A refund returns no more than the counts before it have held.
function outcomeOf({ title, request }, names, counts) {
  const asked = request.cost ?? Object.values(request.costs ?? {})[0] ?? 1;
  const short = request.action === "refund" ? counts.filter((c) => names.includes(c.bucket) && !c.unread && c.used < asked) : [];
  const full = names.filter((name) => !short.some((c) => c.bucket === name));
  const [, verb, what] = title.match(/^(\w+) (.*)/);
  const parts = [full.length && `${what} in ${list(full)}`, ...short.map((c) => `${c.used ? whole.format(c.used) : "nothing"} in ${c.bucket}`)];
  return `${pastTense[verb]} ${parts.filter(Boolean).join(", and ")} for ${describe(request)}.`;
}

// change sends a change, once, and returns its outcome.
async function change({ title, ns, request }) {
  const unsure = `the ${request.action} may not have reached every bucket. Check what is left before you repeat it.`;
  const { answer: before } = request.action === "refund" ? await read(endpoint("counts", ns), request) : {};
  try {
    const response = await call(endpoint(`decide?${new URLSearchParams({ by: $("author").value.trim() })}`, ns), JSON.stringify(request));
    const answer = await response.json();
    if (response.status >= 500) return { text: "No answer: " + unsure }; // perhaps from a proxy
    if (!response.ok) return { text: `Nothing changed: ${answer.detail}.` };
    if (answer.degraded) return { text: `Degraded: ${answer.warning ? `${answer.warning}.` : unsure}` };
    if (answer.reason === "concurrency") return { text: "Too late: the hold has no slot any more." };
    const changed = answer.buckets.filter((b) => request.action !== "refund" || b.limit > 0); // a ban ignores a refund
    if (!changed.length) return { text: `Nothing changed: the ${request.action} touched no bucket.` };
    return { text: outcomeOf({ title, request }, changed.map((b) => qualify(b.bucket, ns)), before?.counts ?? []), done: true };
  } catch (error) {
    if (!(error instanceof AccessError)) return { text: "No answer: " + unsure };
    login(error.message);
    return { text: "Nothing changed: the node refused the token." };
  }
}

$("refund-cost").addEventListener("submit", (event) => {
  event.preventDefault();
  const cost = Number($("units").value);
  const [name] = suffixes([$("counted").value], "costs.");
  propose(`Refund ${whole.format(cost)}`, "refund", name ? { costs: { [name]: cost } } : { cost }, shown.counting($("counted").value));
});
$("slots").addEventListener("submit", (event) => {
  event.preventDefault();
  const verb = event.submitter.value;
  propose(`${verb} the slot`, verb.toLowerCase(), { hold: $("hold").value.trim() }, shown.slots);
});
$("refund-request").addEventListener("click", () => propose("Refund one request", "refund", {}, shown.counting("requests")));
$("reset").addEventListener("click", () => propose("Reset the count", "reset", {}, shown.all));
$("cancel").addEventListener("click", () => $("dialog").close());
$("confirm").addEventListener("click", async ({ detail: clicks }) => {
  if (clicks > 1) return; // the first click of a double click has opened the dialog
  const { body, ns } = pending;
  $("dialog").close();
  $("changes").hidden = true;
  write($("changed"), "");
  const { text, done } = await change(pending);
  write($("changed"), text);
  mark($("changed"), "class", !done && "broken");
  inspect(body, ns);
  document.dispatchEvent(new Event("customerchange"));
});
