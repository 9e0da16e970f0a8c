// The search field lists what its text may mean, as links. The text may be an API key, so it travels only in the bodies
// of requests. Where the node takes keys, no link has the text merely because it could be the name of a customer.

import { allBuckets, bucketsCalled } from "./limits.js";
import { $, children, create, mark, read, write } from "./shared.js";
import { labelOf, linkTo, parseParams } from "./subjects.js";

const pause = 200; // milliseconds after a key; a search reads all names
const most = 8; // customers in the list, and params that the text may be a value of

let takesKeys = false; // whether params.key may be the hash of an API key
let hasAccounts = true;
let hasChecks = true;

const isHash = (text) => /^[\da-f]{32}$/.test(text);
const isAddress = (text) => /^\d{1,3}(\.\d{1,3}){3}$/.test(text) || /^(?=.*::|(.*:){7})[\da-f:.]+$/i.test(text);
const valueIn = ({ account, params }) => account ?? Object.values(params)[0];

// subjectOf reads account=k&org=a as an account with a param, unless the policy has a param of that name.
function subjectOf(typed, known) {
  const { account, ...params } = typed;
  return account && !known.includes("account") ? { account, params } : { params: typed };
}

// typedParams returns the pairs of a text such as org=acme&team=red, or else null.
function typedParams(text, isName) {
  return /^[^=&\s]+=[^=]/.test(text) ? parseParams(text, isName) : null;
}

// formsOf returns the subjects that a text has the form of.
function formsOf(text) {
  return [
    isAddress(text.replace(/\/\d+$/, "")) && { ip: text },
    /^[\da-f]{16}$/.test(text) && { caller_hash: text },
    ...bucketsCalled(text).map(({ bucket }) => ({ bucket })),
  ].filter(Boolean);
}

const isOffered = ({ account, key }) => (account ? hasAccounts : !key || hasChecks);
const distinct = (subjects) => [...new Map(subjects.filter(isOffered).map((subject) => [linkTo(subject), subject])).values()];

// meanings returns the subjects that a text may mean, the likeliest first, and whether the first one is certain.
function meanings(text, { customers, params }) {
  const isKnown = (name) => name === "account" || params.includes(name);
  const exact = customers.filter((customer) => valueIn(customer) === text);
  const [typed, typedOfRules] = [isKnown, Boolean].map((isName) => typedParams(text, isName)); // the node lists only the params of buckets
  const spelt = typed ? [subjectOf(typed, params), ...formsOf(text), subjectOf(typedOfRules, params)] : formsOf(text);
  const guesses = [...params.slice(0, most).map((name) => ({ params: { [name]: text } })), { account: text }];
  if (params.length > 2) guesses.unshift(guesses.pop()); // among many params, the account is likelier than each
  const likely = distinct([...exact, ...spelt]).length || [...customers, ...guesses].filter(isOffered).length;
  return { subjects: distinct([...exact, ...spelt, ...customers.slice(0, most), ...guesses, { key: text }]), isCertain: likely === 1 };
}

// hashOf asks the node for the hash of an API key, which a browser cannot compute over plain HTTP. It returns {hash} or {doubt}.
async function hashOf(key) {
  const { answer, problem, isRefused } = await read("v1/key-hash", { key });
  return answer ?? { doubt: isRefused ? `This is no API key: ${problem.replace(/^key: /, "")}.` : `No answer: ${problem}` };
}

// isInUse reports whether requests bring a value as params.key. Middleware may send an ID there instead of a hash.
async function isInUse(key) {
  const { answer } = await read("v1/why", { params: { key }, limits: true });
  return Boolean(answer?.refusals.length || answer?.overrides?.length || answer?.limits?.some((l) => l.used && l.key.key === key));
}

// namedBy returns the subject of a text that says what it names, such as org=acme or Weir-Key: HASH, or else null.
function namedBy(text, params) {
  const [, quoted] = text.match(/^weir-key:\s*([\da-f]{32})$/i) ?? [];
  if (quoted) return { params: { key: quoted.toLowerCase() } };
  const isKnown = (name) => ["account", "key", ...params].includes(name);
  const typed = typedParams(text, isKnown);
  if (typed && Object.keys(typed).every(isKnown)) return subjectOf(typed, params);
  return typed?.check ? { key: typed.check } : null;
}

// meaningsWithKeys is like meanings where the node takes API keys. It may add a question, a doubt, and notes for the links.
async function meaningsWithKeys(text, { customers, params }) {
  const named = namedBy(text, params);
  if (named && isOffered(named)) {
    const { key, ...others } = named.params ?? {};
    const hidesKey = [named.account ?? "", ...Object.values(others)].some((value) => /[\s,;&][\w-]*key=/i.test(value));
    if (hidesKey) return { subjects: [], doubt: "Write the key after &key=, as in org=acme&key=…." };
    if (!key || isHash(key) || (await isInUse(key))) return { subjects: [named], isCertain: true };
    const { hash, doubt } = await hashOf(key);
    return hash ? { subjects: [{ ...named, params: { ...named.params, key: hash } }], isCertain: true } : { subjects: [], doubt };
  }
  if (/^weir-key:/i.test(text)) return { subjects: [], doubt: "The hash after Weir-Key has 32 digits, of 0-9 and a-f." };

  const { hash, doubt } = await hashOf(text);
  const asKey = { params: { key: hash } };
  const asHash = { params: { key: text } };
  const notes = { [linkTo(asHash)]: "if this is the hash of a key", [linkTo(asKey)]: "if this is an API key" };
  const exact = customers.filter((customer) => valueIn(customer) === text);
  const sure = distinct([...exact, ...formsOf(text).filter((subject) => !subject.caller_hash)]);
  const lookalikes = isHash(text) ? [asHash] : formsOf(text); // a key can look like either kind of hash
  const subjects = distinct([...sure, ...customers.slice(0, most), ...(hash ? [asKey] : []), ...lookalikes]);
  if (subjects.length === 0) return { subjects, doubt };
  if (subjects.length > 1 || !hash) return { subjects, notes, isCertain: sure.length === 1 };

  const others = [hasAccounts && "account", ...params.filter((name) => name !== "key").slice(0, most), hasChecks && "check"];
  const spellings = others.filter(Boolean).map((name) => `${name}=…`);
  const question = `Is this an API key? If not, write ${new Intl.ListFormat("en-GB", { type: "disjunction" }).format(spellings)}.`;
  return { subjects, notes, question, isCertain: spellings.length === 0 || /^bearer\s/i.test(text) };
}

let timer = 0;
let latest = 0; // number of the search whose answer counts

function close() {
  clearTimeout(timer);
  latest++;
  $("found").replaceChildren();
  write($("found-note"), "");
}

function visit(fragment) {
  if (fragment === location.hash) window.dispatchEvent(new Event("hashchange"));
  else location.hash = fragment;
}

// suggest fills the list. It returns the meanings, unless the text has changed meanwhile.
async function suggest() {
  clearTimeout(timer);
  const text = $("search").value.trim();
  if (!text) return close();
  const search = ++latest;
  const { answer: known } = await read("v1/customers", { search: text, limit: most + 1 });
  const found = await (takesKeys ? meaningsWithKeys : meanings)(text, known ?? { customers: [], params: [] });
  if (search !== latest) return;
  const named = new Set(known?.customers.map(linkTo));
  const item = () => {
    const node = create("li");
    node.append(create("a"), create("span"));
    return node;
  };
  children($("found"), found.subjects, item, ({ children: [link, note] }, subject) => {
    mark(link, "href", linkTo(subject));
    write(link, labelOf(subject));
    write(note, named.has(linkTo(subject)) ? "known customer" : found.notes?.[linkTo(subject)]);
  });
  const more = known?.customers.length > most ? `More than ${most} customers match. Type more of the name.` : "";
  write($("found-note"), found.doubt || (known ? more : "The node could not search its customers."));
  return known ? found : { ...found, isCertain: false };
}

$("search").addEventListener("input", () => {
  clearTimeout(timer);
  latest++;
  timer = setTimeout(suggest, pause);
});

$("find-name").addEventListener("submit", async (event) => {
  event.preventDefault();
  const found = await suggest();
  if (!found?.subjects.length) return;
  const first = $("found").querySelector("a");
  if (found.isCertain) return first.click();
  if (!$("found-note").textContent) write($("found-note"), found.question ?? "Which one do you mean?");
  first.focus();
});

$("found").addEventListener("click", (event) => {
  const link = event.target.closest("a");
  if (!link || event.ctrlKey || event.metaKey || event.shiftKey) return;
  event.preventDefault();
  $("search").value = "";
  close();
  visit(link.hash);
});

$("find-name").addEventListener("keydown", (event) => {
  const stops = [$("search"), ...$("found").querySelectorAll("a")];
  if (event.key === "Escape") {
    close();
    $("search").focus();
  } else if (event.key === "ArrowDown" || event.key === "ArrowUp") {
    event.preventDefault();
    stops[stops.indexOf(event.target) + (event.key === "ArrowDown" ? 1 : -1)]?.focus();
  }
});

window.addEventListener("hashchange", close);

// adaptSearch learns which kinds of customers the node has. proxy says what the weir proxy around it reads, if there is one.
export function adaptSearch(proxy) {
  takesKeys = Boolean(proxy?.keys) || allBuckets().some((b) => b.key?.includes("params.key") || b.params.includes("key"));
  hasAccounts = !proxy || proxy.accounts;
  hasChecks = !proxy;
  write($("why"), takesKeys ? "Find a customer, also by its API key" : "Find a customer");
}
