// Helpers for all parts of the status page.

export const $ = (id) => document.getElementById(id);

// ---- requests ----

// AccessError means that the node needs a token, or another one.
export class AccessError extends Error {}

// isSupport reports whether the token has the role support.
export const isSupport = () => document.body.classList.contains("support");

// bytesOf returns a token as a header can carry it. fetch refuses other letters than those of Latin-1, and a node
// refuses a control character or a very long header before it looks at the token.
const bytesOf = (token) => String.fromCharCode(...new TextEncoder().encode(token.replace(/\p{Cc}/gu, "?")).slice(0, 4096));

// call sends a request to the node and returns the answer. The timeout is in milliseconds.
export async function call(path, body, { method = body === undefined ? "GET" : "POST", timeout = 5000 } = {}) {
  const headers = {};
  const token = sessionStorage.getItem("token");
  if (token) headers.Authorization = "Bearer " + bytesOf(token);
  if (body !== undefined) headers["Content-Type"] = "application/json";
  const response = await fetch(path, {
    method, headers, body,
    cache: "no-store", signal: AbortSignal.timeout(timeout),
  });
  if (response.status === 403 && isSupport() && method !== "GET") return response; // the token is good for other changes
  if (response.status === 403 || (response.status === 401 && token)) throw new AccessError(`No: ${(await response.json()).detail}.`);
  if (response.status === 401) throw new AccessError("This node needs a token of the role admin or support. The browser forgets it when you close the tab.");
  return response;
}

export async function get(path) {
  const response = await call(path);
  if (!response.ok) throw new Error(`${path}: ${response.status}`);
  return response.json();
}

// read returns the answer to a question, or else the problem as the end of a sentence. isRefused means that the node has
// done nothing.
export async function read(path, request, options) {
  try {
    const response = await call(path, request && JSON.stringify(request), options);
    const answer = await response.json();
    return response.ok ? { answer } : { problem: (answer.field ? answer.field + ": " : "") + answer.detail, isRefused: response.status < 500 };
  } catch (error) {
    if (!(error instanceof AccessError)) return { problem: "this node does not respond." };
    login(error.message);
    return { problem: "the node refused the token.", isRefused: true };
  }
}

// The node's clock at the last update, in Unix seconds. Ends count from it, because the browser's may be wrong.
let nodeSeconds = 0;
export const nodeTime = () => nodeSeconds;
export const setNodeTime = (seconds) => (nodeSeconds = seconds);

// ---- updates of elements: they change only differences, so that focus, selection and screen
// readers keep their place ----

// Callers choose some of the text. These characters would be invisible, or reorder what follows.
const controls = /(?!\n)[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu;
export const printable = (text) => String(text ?? "").replace(controls, (c) => "\\u" + c.charCodeAt(0).toString(16).padStart(4, "0"));

export function write(node, text) {
  text = printable(text);
  if (node.textContent !== text) node.textContent = text;
}

export function mark(node, name, value) {
  if (value === undefined || value === "" || value === false) node.removeAttribute(name);
  else if (node.getAttribute(name) !== String(value)) node.setAttribute(name, value);
}

// children gives the parent one child for each item, and updates them.
export function children(parent, items, create, update) {
  while (parent.children.length > items.length) parent.lastElementChild.remove();
  items.forEach((item, i) => {
    if (!parent.children[i]) parent.append(create());
    update(parent.children[i], item, i);
  });
}

export const create = (tag, attributes = {}) => {
  const node = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) node.setAttribute(name, value);
  return node;
};
export const draw = (tag) => document.createElementNS("http://www.w3.org/2000/svg", tag);

// rows fills the body of a table. A cell is a text, or {text, link, kind}. The first cell is the
// header of its row.
export function rows(table, all) {
  const body = typeof table === "string" ? $(table).tBodies[0] : table;
  const heads = [...body.parentElement.tHead.rows[0].cells].map((cell) => cell.textContent);
  children(body, all, () => create("tr", { role: "row" }), (row, cells) => {
    children(row, cells, () => row.children.length
      ? create("td", { role: "cell" })
      : create("th", { role: "rowheader", scope: "row" }), (cell, item, i) => {
      const { text, link, kind } = typeof item === "object" ? item : { text: item };
      mark(cell, "data-head", heads[i]);
      mark(cell, "class", kind);
      if (link && !cell.querySelector("a")) cell.replaceChildren(create("a"));
      if (link) mark(cell.firstChild, "href", link);
      write(link ? cell.firstChild : cell, text);
    });
  });
}

// ---- numbers and lists ----

export const list = (names) => new Intl.ListFormat("en").format(names);
// authorOf marks an author that is not the name of a token.
export const authorOf = ({ by, verified }) => (by && !verified ? `${by} (unverified)` : by);
// routeOf names a route as operators see it, such as "shop: GET /search". A request may have a namespace without a route.
export const routeOf = ({ namespace, route }) => (namespace ? `${namespace}: ${route || "–"}` : route);
export const whole = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
export const tenth = new Intl.NumberFormat("en", { maximumFractionDigits: 1 });
const short = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 4 });
export const number = (n) => (n >= 1e7 ? short : n >= 100 ? whole : tenth).format(n);
export const percent = (part, all) => (all > 0 ? ((100 * part) / all).toFixed(1) : "0") + "\u00a0%";
// All times of the page are in UTC. tick is for the axis of a chart, which has no room to say so.
export const tick = (seconds, parts = { hour: "2-digit", minute: "2-digit" }) =>
  new Date(seconds * 1000).toLocaleTimeString("en", { ...parts, hourCycle: "h23", timeZone: "UTC" });
export const clock = (seconds, parts) => `${tick(seconds, parts)}\u00a0UTC`;
export const exact = { hour: "2-digit", minute: "2-digit", second: "2-digit" };

export const hour = (instant, parts) => clock(Date.parse(instant) / 1000, parts);

// moment returns the time of an instant, with the day unless it is near.
export function moment(instant) {
  const near = Math.abs(Date.parse(instant) - Date.now()) < 12 * 3600 * 1000;
  return (near ? "" : new Date(instant).toLocaleDateString("en", { day: "numeric", month: "short", timeZone: "UTC" }) + ", ") + hour(instant);
}

export function duration(seconds) {
  if (seconds === null || seconds === undefined) return "–";
  if (seconds >= 172800) return tenth.format(seconds / 86400) + "\u00a0d";
  if (seconds >= 7200) return tenth.format(seconds / 3600) + "\u00a0h";
  if (seconds >= 120) return tenth.format(seconds / 60) + "\u00a0min";
  if (seconds >= 1) return tenth.format(seconds) + "\u00a0s";
  const ms = seconds * 1000;
  return (ms >= 10 ? whole.format(ms) : ms.toLocaleString("en", { maximumSignificantDigits: 2 })) + "\u00a0ms";
}

// ---- questions ----

// question posts a request, and passes the answer on. If there is none, the outcome says why.
export async function question(path, body, outcome, show) {
  write(outcome, "");
  mark(outcome, "class", "");
  try {
    const response = await call(path, body);
    const answer = await response.json();
    if (response.ok) show(answer);
    else write(outcome, "No answer: " + (answer.field ? answer.field + ": " : "") + answer.detail);
  } catch (error) {
    if (error instanceof AccessError) return login(error.message);
    write(outcome, "No answer: this node does not respond.");
  }
}

export function login(why) {
  $("main").hidden = true;
  $("login").hidden = false;
  write($("login-note"), why);
  sessionStorage.removeItem("token");
  $("forget").hidden = true;
  $("token").focus();
}
