// A subject is what the page can explain: {account}, {params}, {ip}, {caller_hash}, {key} or {bucket}, as in a request
// to /v1/why. Its URL is a fragment, so its name reaches no access log.

const nouns = { account: "account", ip: "address", caller_hash: "caller", key: "check", bucket: "bucket" };
const prefix = "params.";

// parseParams reads name=value&name=value. People type values as they are, so a plus stays a plus.
export const parseParams = (text) => Object.fromEntries(new URLSearchParams(text.replaceAll("+", "%2B")));

// readable writes params, or the parts of a key, so that parseParams reads them.
export const readable = (params) =>
  [...new URLSearchParams(params)].map((pair) => pair.join("=").replace(/[%&]/g, encodeURIComponent)).join("&");

export function labelOf({ params = {}, ...subject }) {
  const kind = Object.keys(nouns).find((kind) => subject[kind]);
  const pairs = Object.entries(params).map((pair) => pair.join("="));
  const noun = kind === "ip" && subject.ip.includes("/") ? "network" : nouns[kind];
  return (kind ? [`${noun} ${subject[kind]}`, ...pairs] : pairs).join(", ");
}

// linkTo returns the URL of a subject's view, such as #params.org=acme.
export function linkTo({ params = {}, ...subject }) {
  const fields = Object.entries(params).map(([name, value]) => [prefix + name, value]);
  return `#${new URLSearchParams([...Object.entries(subject), ...fields])}`;
}

// subjectAt returns the subject of a fragment, or null.
export function subjectAt(fragment) {
  const fields = [...new URLSearchParams(fragment.slice(1))].filter(([, value]) => value);
  const params = fields.filter(([name]) => name.startsWith(prefix)).map(([name, value]) => [name.slice(prefix.length), value]);
  const field = fields.find(([name]) => Object.hasOwn(nouns, name));
  const subject = field ? Object.fromEntries([field]) : null;
  return params.length ? { ...subject, params: Object.fromEntries(params) } : subject;
}

// paramsOf returns the params in the readable key of a counter. One that is named like another part has the prefix.
export function paramsOf(key) {
  const params = Object.entries(key).filter(([part]) => !["account", "credential", "application", "route"].includes(part));
  return Object.fromEntries(params.map(([part, value]) => [part.startsWith(prefix) ? part.slice(prefix.length) : part, value]));
}

// isCustomer reports whether a subject can have overrides.
export const isCustomer = ({ account, params }) => (account ? 1 : 0) + Object.keys(params ?? {}).length === 1;

// hasOnlyParams reports whether a subject names no caller, so that buckets of each caller cannot be examined.
export const hasOnlyParams = ({ params, account, ip, caller_hash: hash }) => Boolean(params) && !(account || ip || hash);
