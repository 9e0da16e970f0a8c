// A subject is what the page can explain: {account}, {params}, {ip}, {caller_hash}, {key} or {bucket}, as in a request
// to /v1/why. Its URL is a fragment, so its name reaches no access log.

const nouns = { account: "account", ip: "address", caller_hash: "caller", key: "check", bucket: "bucket" };
const prefix = "params.";

// decodeParams reads the params of a refusal, which have the form of a URL's query.
export const decodeParams = (query) => Object.fromEntries(new URLSearchParams(query));

// parseParams reads name=value&name=value. People type values as they are, so an ampersand ends one only before the next name.
export function parseParams(text, isName) {
  const pairs = [];
  for (const part of text.split("&")) {
    const [, name, value] = part.match(/^([^=\s]+)=(.*)/s) ?? [];
    if (!pairs.length || (name && isName(name))) pairs.push([name, value]);
    else pairs.at(-1)[1] += `&${part}`;
  }
  return Object.fromEntries(pairs);
}

// quoted puts a value in quotes if it has a space at one end, which nobody would see.
const quoted = (value) => (value.trim() === value ? value : `"${value}"`);

export function labelOf({ params = {}, ...subject }) {
  const kind = Object.keys(nouns).find((kind) => subject[kind]);
  const pairs = Object.entries(params).map(([name, value]) => `${name}=${quoted(value)}`);
  const noun = kind === "ip" && subject.ip.includes("/") ? "network" : nouns[kind];
  return (kind ? [`${noun} ${quoted(subject[kind])}`, ...pairs] : pairs).join(", ");
}

// queryOf names a customer in the query of a request.
export const queryOf = ({ account, params }) => (account ? { account } : { param: Object.entries(params)[0].join("=") });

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
