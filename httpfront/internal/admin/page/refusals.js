// This part says why a subject is refused, or that it is not, and lists its latest refusals.

import { countOf, leftOf, nameOf, needsOf } from "./bars.js";
import { isBucket, showBucket } from "./limits.js";
import { asOf, joinBlocks } from "./overrides.js";
import { $, authorOf, duration, exact, hour, isSupport, mark, number, routeOf, rows, write } from "./shared.js";
import { decodeParams, hasOnlyParams, labelOf } from "./subjects.js";
import { dateOf } from "./values.js";

const bucketOf = ({ bucket, params }) =>
  params ? `${bucket} (${labelOf({ params: decodeParams(params) })})` : bucket || "the limit in the request";

// cause returns the end of a sentence that begins with "refused".
function cause(r) {
  const causes = {
    bucket: `by ${bucketOf(r)}`,
    concurrency: `by ${bucketOf(r)}, with too many requests in progress`,
    global: `by the global limit${r.namespace ? ` of ${r.namespace}` : ""}`,
    blocked: "by a block",
    full: "because a node had no capacity for another count",
    unreachable: "because no node could decide",
    no_identity: "because the request had no usable address of the client",
  };
  return causes[r.reason] ?? `for the reason ${r.reason}`;
}

function details(r) {
  const who = [routeOf(r), r.credential && `as ${r.credential}`, r.ip && `from ${r.ip}`].filter(Boolean).join(" ");
  return `(${[who, `${number(r.count)} ${r.count === 1 ? "time" : "times"} since ${hour(r.first)}`].filter(Boolean).join(", ")})`;
}

function blocked(blocks) {
  const [first, ...others] = joinBlocks(blocks);
  const { ends_at: end, reason, network } = first;
  const by = authorOf(first);
  const what = network ? `The network ${network} is blocked` : "Blocked";
  const more = others.length ? ` ${others.length} more ${others.length === 1 ? "block is" : "blocks are"} below.` : "";
  return `${what}${asOf(first)}${by ? ` by ${by}` : ""} until ${dateOf(end)}${reason ? `: ${reason}` : ""}.${more}`;
}

function exhausted(l, subject) {
  const name = nameOf(l, subject);
  if (l.rule === "lockout") return `${name} has locked it out until ${dateOf(l.free_at)}.`;
  if (l.free_at) return `${name} admits it again in ${duration(l.retry_after)}.`;
  if (l.needs) return `${name} ${needsOf(l)}.`;
  if (l.too_costly) return `${name} has ${leftOf(l)}.`;
  if (l.limit === 0) return `${name} has the limit 0, which is a ban.`;
  if (l.blocked_until) return `${name} blocks it until ${dateOf(l.blocked_until)}, for exceeding the limit.`;
  if (l.wait) return `${name} has ${countOf(l)} requests in progress. Further ones wait up to ${duration(l.wait)} for a slot.`;
  if (l.kind === "slots") return `${name} has ${countOf(l)} requests in progress.`;
  const wait = l.kind === "period" ? `It returns on ${dateOf(l.ends)}` : `The next request fits in ${duration(l.retry_after)}`;
  return `${name} is used up, ${countOf(l)}. ${wait}.`;
}

function recurs(r) {
  if (r.blocked_until) return `refused ${cause(r)}, and blocked until ${dateOf(r.blocked_until)} ${details(r)}.`;
  return `refused ${cause(r)}${r.reason === "concurrency" ? "" : `, free again in ${duration(r.retry_after)}`} ${details(r)}.`;
}

// refusedNow words the first cause in the node's verdict. It returns "" if there is none.
function refusedNow({ verdict: { state, limits, refusals }, blocks }, subject) {
  if (state === "blocked") return blocked(blocks);
  const listed = limits.filter((l) => !l.unlisted);
  const l = listed.find((l) => !l.wait) ?? listed[0] ?? limits[0]; // a refusal matters more than a wait
  const outcome = l?.wait ? "Waiting" : "Refused";
  const [r] = refusals.toSorted((a, b) => b.count - a.count);
  const except = l?.exempts ? " Exempt networks pass." : "";
  if (l?.unlisted) return `No route lists ${l.bucket}, so only requests that name it are refused: ${exhausted(l, subject)}${except}`;
  if (state === "limited") return l ? `${outcome}: ${exhausted(l, subject)}${except}` : `Limited now: ${recurs(r)}`;
  if (l) return `${outcome}, unless its requests bring a higher limit: ${exhausted(l, subject)}${except}`;
  return r ? `One unit passes, but a cost of ${number(r.oversized)} is ${recurs(r)}` : "";
}

function notRefused({ verdict, refusals: [r], missing, incomplete, unexamined, isUnknown }, subject) {
  const last = r && `Last refused at ${hour(r.last)} ${cause(r)} ${details(r)}.`;
  if (r?.reason === "no_identity") return last; // without an address, weir refuses whatever comes
  if (verdict.state === "unsure") return `Unknown: a count could not be read. ${last ?? ""}`.trim();
  const isUnsure = missing.length || incomplete.length;
  if (isUnsure) return `Not limited now, as far as weir knows. ${last ?? ""}`.trim();
  if (r) return `Not limited now. ${last}`;
  if (isUnknown) return `${labelOf(subject)} has no count, override or recent refusal that weir can find.`;
  const lacksAccount = unexamined.length && hasOnlyParams(subject);
  if (lacksAccount) return `No limit of ${labelOf(subject)} refuses now, and weir remembers no recent refusal.`;
  const isNetwork = subject.ip?.includes("/");
  if (isNetwork) return "weir remembers no recent refusal of a caller without an account. Accounts in this network were not examined.";
  return "Not limited now, and weir remembers no recent refusal.";
}

// showLatestStart says from when on the nodes remember all refusals, if one has started recently.
export function showLatestStart(start) {
  const loss = "Nodes keep refusals only in memory, so earlier ones may be missing.";
  write($("forgotten"), start && `A node has started at ${hour(start)}. ${loss}`);
}

let shown = { refusals: [] };

// showRefusals shows the verdict and the refusals of an answer of /v1/why.
export function showRefusals(answer, subject) {
  shown = { refusals: answer.refusals, account: subject.account };
  const refused = refusedNow(answer, subject);
  write($("reason"), refused || notRefused(answer, subject));
  mark($("reason"), "class", refused && "refusal");
  $("recent").hidden = answer.refusals.length === 0;
  const hasAccounts = !subject.account && answer.refusals.some((r) => r.account);
  $("refused-account").hidden = !hasAccounts;
  const row = (r) => [
    ["bucket", "global", "concurrency"].includes(r.reason)
      ? { text: bucketOf(r), link: !isSupport() && r.params && isBucket(r.bucket) && "#try" }
      : `(${r.reason})`,
    number(r.count),
    hour(r.last, exact),
    r.retry_after > 0 ? duration(r.retry_after) : ["no_identity", "blocked"].includes(r.reason) ? "–" : "now",
    ...[routeOf(r), [r.credential, r.application].filter(Boolean).join(" "), r.ip].map((text) => ({ text: text || "–", kind: "word" })),
    ...(hasAccounts ? [{ text: r.account ?? "–", kind: "word account" }] : []),
  ];
  rows("refusals", answer.refusals.map(row));
  const caller = (r) => (r.account ? `account ${r.account}` : r.caller_hash && `caller ${r.caller_hash}`);
  const request = (r) => [bucketOf(r), routeOf(r), caller(r), r.ip].filter(Boolean).join(", ");
  $("would").hidden = !answer.shadow;
  rows(
    "would-refuse",
    (answer.shadow ?? []).map((r) => [request(r), number(r.count)]),
  );
}

$("refusals").addEventListener("click", (event) => {
  if (event.target.hash !== "#try") return;
  event.preventDefault(); // the view stays
  const { bucket, params, credential, application } = shown.refusals[event.target.closest("tr").sectionRowIndex];
  showBucket(bucket, decodeParams(params), { account: shown.account, credential, application });
});
