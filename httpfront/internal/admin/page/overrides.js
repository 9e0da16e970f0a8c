// This part lists the overrides and blocks of a customer, and removes them.

import { attempt, confirmed, harmOf, send } from "./changes.js";
import { allBuckets, allCredentials } from "./limits.js";
import { $, authorOf, children, create, list, mark, whole, write } from "./shared.js";
import { labelOf, queryOf } from "./subjects.js";
import { dateOf } from "./values.js";

// bucketsOf returns the buckets that have a customer in their key.
export function bucketsOf({ account, params }) {
  const [param] = Object.keys(params ?? {});
  const parts = account ? ["caller", "account"] : [`params.${param}`];
  return allBuckets().filter((b) => b.params.includes(param) || (b.key ?? ["caller"]).some((part) => parts.includes(part)));
}

// effectOf says what an override changes.
export function effectOf({ flags, limits = {}, extra = {}, each_period: eachPeriod = [], billing_day: day, zone }) {
  const returns = (bucket) => (eachPeriod.includes(bucket) ? " in each period" : "");
  const effects = [
    flags && (flags.length ? `the plan ${flags.join(" ")}` : "no plan"),
    ...Object.entries(limits).map(([bucket, n]) => (n ? `a limit of ${whole.format(n)} in ${bucket}` : `a ban in ${bucket}`)),
    ...Object.entries(extra).map(([bucket, n]) => `${whole.format(n)} more in ${bucket}${returns(bucket)}`),
    day && `billing day ${day}`,
    zone && `the zone ${zone}`,
  ];
  return list(effects.filter(Boolean));
}

const limitOf = ({ limit, unlimited }) => (unlimited ? "unlimited" : whole.format(limit));

function calendarOf({ billing_day: day, zone }) {
  const parts = [day && `billing day ${day}`, zone && `the zone ${zone}`].filter(Boolean);
  return parts.length ? `${parts.join(" in ")} applies` : "this removes the override's billing day or zone";
}

// consequencesOf says what the change of an override has done to the limits of its customer, and when a new billing day
// applies. Only a reported bucket remembers the plan and the limit that requests bring, so the others get no figures.
export function consequencesOf({ effect }, o) {
  if (!effect) return "";
  const unreported = bucketsOf(o).filter((b) => !b.report);
  const isReported = ({ bucket }) => allBuckets().some((b) => b.bucket === bucket && b.report);
  const mayMove = ({ bucket, plans }) => (o.flags && plans) || bucket in { ...o.limits, ...o.extra };
  const moves = effect.changes.filter((c) => isReported(c) && limitOf(c.before) !== limitOf(c.after));
  const sentences = moves.map((c) => `The limit in ${c.bucket} goes from ${limitOf(c.before)} to ${limitOf(c.after)}.`);
  const calendars = effect.changes
    .filter((c) => c.calendar)
    .map(({ bucket, calendar }) => `In ${bucket}, ${calendarOf(calendar)} ${calendar.from ? `from ${dateOf(calendar.from)}` : "at once"}.`);
  const distinct = [...new Set(sentences)];
  const limits = distinct.length > 3 ? [...distinct.slice(0, 3), "Further limits change, too."] : distinct;
  return [...(limits.length || unreported.some(mayMove) ? limits : ["No limit changes."]), ...new Set(calendars)].join(" ");
}

// harmOfRemoving is harmOf for a removal, which has no dry run. An extra of 0 in the override's place has the same effect.
function harmOfRemoving({ account, params, name }) {
  const [first] = bucketsOf({ account, params });
  return first ? harmOf({ account, params, name, extra: { [first.bucket]: 0 } }) : "";
}

function overrideEntry(o) {
  const query = { ...queryOf(o), name: o.name, effect: true };
  const what = `${effectOf(o)} for ${labelOf(o)}`;
  const done = (answer) => `Removed ${what}. ${consequencesOf(answer, o)}`.trim();
  return {
    ...o,
    effect: effectOf(o),
    name: o.name ? `named ${o.name}` : "without a name",
    verb: "Remove",
    question: async () => `Remove ${what}? ${await harmOfRemoving(o)}`.trim(),
    request: { method: "DELETE", path: "v1/overrides", query, done, gone: "this override was gone already" },
  };
}

// asOf names the credential of a block, if it has one.
export const asOf = ({ credential, application }) => (credential ? ` as ${[credential, application].filter(Boolean).join(" ")}` : "");

// joinBlocks makes one block of those that cover all credentials of an account, with the others as its parts. It ends with
// the first of them, and comes first. The others follow, the longest first.
export function joinBlocks(blocks) {
  const byEnd = blocks.toSorted((a, b) => Date.parse(b.ends_at) - Date.parse(a.ends_at));
  const parts = byEnd.filter((b) => b.credential && !b.application);
  if (!allCredentials().every((credential) => parts.some((b) => b.credential === credential))) return byEnd;
  const first = parts.at(-1);
  const isLonger = (b) => Date.parse(b.ends_at) - Date.parse(first.ends_at) > 60000;
  return [{ ...first, credential: "", parts }, ...byEnd.filter((b) => !parts.includes(b) || isLonger(b))];
}

function blockEntry(b, subject) {
  const as = asOf(b);
  const whom = b.network ? labelOf({ ip: b.network }) : labelOf(b.params ? b : subject) + as;
  // The role support must name the account.
  const { account } = subject;
  const bodyOf = ({ params, credential, application, caller_hash: hash }) =>
    params ? { params } : account && credential ? { caller: { account, credential, application } } : { caller_hash: hash };
  const bodies = (b.parts ?? [b]).map(bodyOf);
  return {
    ...b,
    effect: b.network ? `${whom} is blocked` : `blocked${as}`,
    name: "",
    until: b.ends_at,
    verb: "Unblock",
    question: () => `Unblock ${whom}?`,
    request: { path: "v1/unblock", bodies, done: `Unblocked ${whom}.`, gone: "this block had ended already" },
  };
}

// showOverrides shows the blocks and overrides of an answer of /v1/why.
export function showOverrides({ blocks, overrides }, subject) {
  const entries = [...joinBlocks(blocks).map((b) => blockEntry(b, subject)), ...overrides.map(overrideEntry)];
  const hasSeveralParams = Object.keys(subject.params ?? {}).length > 1;
  $("no-overrides").hidden = entries.length > 0;
  const item = () => {
    const node = create("li");
    node.append(
      create("b"),
      create("button", { type: "button" }),
      create("p"),
      create("p", { class: "quiet" }),
      create("p", { class: "refusal" }),
    );
    return node;
  };
  children($("overrides"), entries, item, ({ children: [effect, button, end, origin, flaws] }, e) => {
    write(effect, e.effect.replace(/^./, (c) => c.toUpperCase()) + (hasSeveralParams ? ` for ${labelOf(e)}` : ""));
    write(end, e.until ? `Until ${dateOf(e.until)}` : "No end");
    write(origin, [e.reason, e.by && `by ${authorOf(e)}`, e.name].filter(Boolean).join(" · "));
    write(
      flaws,
      [e.inert && `Inert: ${e.inert.join("; ")}`, e.overruled && `Overruled: ${e.overruled.join("; ")}`].filter(Boolean).join(". "),
    );
    write(button, `${e.verb}…`);
    mark(button, "aria-label", `${e.verb}: ${effect.textContent}`);
    button.onclick = () => attempt(async () => (await confirmed(await e.question(), e.verb)) && send(e.request));
  });
}
