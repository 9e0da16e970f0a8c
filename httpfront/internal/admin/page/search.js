// The search field lists what its text may mean, as links. An API key has a field of its own, because it can look like a hash.

import { allBuckets, isBucket } from "./limits.js";
import { $, AccessError, children, create, get, login, mark, read, write } from "./shared.js";
import { labelOf, linkTo, parseParams } from "./subjects.js";

const pause = 200; // milliseconds after a key; a search reads all names
const most = 8; // customers in the list, and params that the text may be a value of

const isAddress = (text) => /^\d{1,3}(\.\d{1,3}){3}$/.test(text) || /^(?=.*::|(.*:){7})[\da-f:.]+$/i.test(text);
const valueIn = ({ account, params }) => account ?? Object.values(params)[0];

// subjectOf reads account=k&org=a as an account with a param, unless the policy has a param of that name.
function subjectOf(typed, known) {
  const { account, ...params } = typed;
  return account && !known.includes("account") ? { account, params } : { params: typed };
}

// meanings returns the subjects that a text may mean, the likeliest first, and whether the first one is certain.
function meanings(text, { customers, params }) {
  const exact = customers.filter((customer) => valueIn(customer) === text);
  const hasParams = /^[^=&\s]+=[^=]/.test(text);
  const isKnown = (name) => name === "account" || params.includes(name);
  const spelt = [
    hasParams && subjectOf(parseParams(text, isKnown), params),
    isAddress(text.replace(/\/\d+$/, "")) && { ip: text },
    /^[\da-f]{16}$/.test(text) && { caller_hash: text },
    isBucket(text) && { bucket: text },
  ].filter(Boolean);
  const names = params.filter((name) => name !== "key" || /^[\da-f]{32}$/.test(text)); // anything else may be the key itself
  const guesses = [...names.slice(0, most).map((name) => ({ params: { [name]: text } })), { account: text }];
  if (params.length > 2) guesses.unshift(guesses.pop()); // among many params, the account is likelier than each
  const ofRules = hasParams ? [subjectOf(parseParams(text, Boolean), params)] : []; // the node lists only the params of buckets
  const all = [...exact, ...spelt, ...ofRules, ...customers.slice(0, most), ...guesses, { key: text }];
  const likely = new Set([...exact, ...spelt, ...ofRules].map(linkTo)).size || customers.length + guesses.length;
  return { subjects: [...new Map(all.map((subject) => [linkTo(subject), subject])).values()], isCertain: likely === 1 };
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
  const known = await get(`v1/customers?${new URLSearchParams({ search: text, limit: most + 1 })}`).catch((error) => {
    if (error instanceof AccessError) login(error.message);
  });
  if (search !== latest) return;
  const found = meanings(text, known ?? { customers: [], params: [] });
  const named = new Set(known?.customers.map(linkTo));
  const item = () => {
    const node = create("li");
    node.append(create("a"), create("span"));
    return node;
  };
  children($("found"), found.subjects, item, ({ children: [link, note] }, subject) => {
    mark(link, "href", linkTo(subject));
    write(link, labelOf(subject));
    write(note, named.has(linkTo(subject)) ? "known customer" : "");
  });
  const more = known?.customers.length > most ? `More than ${most} customers match. Type more of the name.` : "";
  write($("found-note"), known ? more : "The node could not search its customers.");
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
  if (!found) return;
  const first = $("found").querySelector("a");
  if (found.isCertain) return first.click();
  if (!$("found-note").textContent) write($("found-note"), "Which one do you mean?");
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

// offerKeySearch shows the field for an API key if a bucket counts by one.
export function offerKeySearch() {
  $("find-key").hidden = !allBuckets().some((b) => b.key?.includes("params.key"));
}

// The key goes only into the body of one request. Over plain HTTP a browser cannot compute its hash.
$("find-key").addEventListener("submit", async (event) => {
  event.preventDefault();
  const key = $("api-key").value;
  $("api-key").value = "";
  const { answer, problem } = await read("v1/key-hash", { key });
  write($("api-key-error"), answer ? "" : `No answer: ${problem}`);
  mark($("api-key"), "aria-invalid", !answer);
  if (answer) visit(linkTo({ params: { key: answer.hash } }));
});
