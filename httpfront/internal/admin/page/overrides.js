// This part lists the overrides and blocks of a customer, and removes them.

import { attempt, confirmed, harmOf, send } from "./changes.js";
import { allBuckets } from "./limits.js";
import { $, authorOf, children, create, list, mark, whole, write } from "./shared.js";
import { labelOf } from "./subjects.js";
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

// consequencesOf says what a change has done to the limits of its customer, and when a new billing day applies.
export function consequencesOf({ effect }) {
  if (!effect) return "";
  const moves = effect.changes.filter((c) => limitOf(c.before) !== limitOf(c.after));
  const sentences = moves.map((c) => `The limit in ${c.bucket} goes from ${limitOf(c.before)} to ${limitOf(c.after)}.`);
  const calendars = effect.changes
    .filter((c) => c.calendar)
    .map(({ bucket, calendar }) => `In ${bucket}, ${calendarOf(calendar)} ${calendar.from ? `from ${dateOf(calendar.from)}` : "at once"}.`);
  const distinct = [...new Set(sentences)];
  const limits = distinct.length > 3 ? [...distinct.slice(0, 3), "Further limits change, too."] : distinct;
  return [...(limits.length ? limits : ["No limit changes."]), ...new Set(calendars)].join(" ");
}

// harmOfRemoving is harmOf for a removal, which has no dry run. An extra of 0 in the override's place has the same effect.
function harmOfRemoving({ account, params, name }) {
  const [first] = bucketsOf({ account, params });
  return first ? harmOf({ account, params, name, extra: { [first.bucket]: 0 } }) : "";
}

function overrideEntry(o) {
  const query = { ...(o.account ? { account: o.account } : { param: labelOf(o) }), name: o.name, effect: true };
  const what = `${effectOf(o)} for ${labelOf(o)}`;
  return {
    ...o,
    effect: effectOf(o),
    name: o.name ? `named ${o.name}` : "without a name",
    verb: "Remove",
    question: async () => `Remove ${what}? ${await harmOfRemoving(o)}`.trim(),
    request: { method: "DELETE", path: "v1/overrides", query, done: (answer) => `Removed ${what}. ${consequencesOf(answer)}` },
  };
}

function blockEntry(b, subject) {
  const as = b.credential ? ` as ${[b.credential, b.application].filter(Boolean).join(" ")}` : "";
  const whom = b.network ? labelOf({ ip: b.network }) : labelOf(b.params ? b : subject) + as;
  const body = b.params ? { params: b.params } : { caller_hash: b.caller_hash };
  return {
    ...b,
    effect: b.network ? `${whom} is blocked` : `blocked${as}`,
    name: "",
    until: b.ends_at,
    verb: "Unblock",
    question: () => `Unblock ${whom}?`,
    request: { path: "v1/unblock", body, done: `Unblocked ${whom}.` },
  };
}

// showOverrides shows the blocks and overrides of an answer of /v1/why.
export function showOverrides({ blocks, overrides }, subject) {
  const entries = [...blocks.map((b) => blockEntry(b, subject)), ...overrides.map(overrideEntry)];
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
