// A bar shows how much of a limit a customer has used.

import { allBuckets } from "./limits.js";
import { canRefund, offerRefund } from "./refund.js";
import { $, children, mark, routeOf, whole, write } from "./shared.js";
import { dateOf } from "./values.js";

// shareOf rounds down, so that only a full quota shows 100 %.
export function shareOf({ used, limit, unlimited }) {
  if (unlimited) return "unlimited";
  return limit > 0 ? `${whole.format(Math.floor((100 * used) / limit))}\u00a0%` : "banned";
}

// A window knows only its share: after a change of its limit, the same requests fill another number of units.
const isShare = ({ kind, limit }) => kind === "window" && limit > 0;

// perOf returns the unit of a rate, such as " per minute" or " per 15 minutes". Periods and slots have none.
function perOf({ window: seconds, limit }) {
  if (!seconds || limit === 0) return "";
  const units = Object.entries({ day: 86400, hour: 3600, minute: 60 });
  const [unit, length] = units.find(([, length]) => seconds % length === 0) ?? ["second", 1];
  return seconds === length ? ` per ${unit}` : ` per ${(seconds / length).toLocaleString("en")} ${unit}s`;
}

// limitOf returns the limit of a bucket of /v1/routes, such as "600 per minute".
export function limitOf({ limit, burst, per, window, counts, period, hold, kind }) {
  if (limit === 0) return "0, a ban";
  const count = whole.format(limit);
  const plural = limit === 1 ? "" : "s";
  if (hold) return `${count} concurrent request${plural}`;
  const amount = counts === "requests" ? count : `${count} unit${plural}`;
  const isNamedPeriod = period && !/\d/.test(period); // such as month, whose length varies
  const span = isNamedPeriod ? ` per ${period}` : perOf({ window: per ?? window, limit });
  return [amount + span, kind, burst && `burst ${whole.format(burst)}`].filter(Boolean).join(", ");
}

export function countOf(l) {
  if (l.unlimited) return whole.format(l.used);
  return `${isShare(l) ? shareOf(l) : whole.format(l.used)} of ${whole.format(l.limit)}${perOf(l)}`;
}

// useOf returns the count with its share.
export function useOf(l) {
  if (l.needs) return needsOf(l);
  return isShare(l) ? countOf(l) : `${countOf(l)} (${shareOf(l)})`;
}

export const needsOf = ({ needs }) => `needs ${needs.join(" or ")}`;

export const leftOf = ({ remaining, too_costly: costly }) =>
  `${whole.format(remaining)} left; ${routeOf(costly)} costs ${whole.format(costly.cost)}`;

// fill sets the length of the bar in a node.
export function fill(node, { used, limit }) {
  node.style.setProperty("--used", `${limit > 0 ? Math.min(100, (100 * used) / limit) : 100}%`);
}

// nameOf returns the bucket of a limit, and the parts of its key that the subject does not name.
export function nameOf({ bucket, key }, { account, params = {} }) {
  const isNamed = (part) => (part === "account" ? account : Object.hasOwn(params, part.replace(/^params\./, "")));
  const others = Object.entries(key).filter(([part]) => !isNamed(part));
  return others.length ? `${bucket} (${others.map((pair) => pair.join("=")).join(", ")})` : bucket;
}

const overrideOf = ({ name, until }) =>
  (name ? `the override ${name}` : "the override without a name") + (until ? `, until ${dateOf(until)}` : "");

function sourceOf({ source: { from, flag, base, override, extras }, kind, ends, unlimited }) {
  const origins = {
    policy: "from the policy",
    flag: `from the plan ${flag}${override ? `, set by ${overrideOf(override)}` : ", as in its last request"}`,
    request: "as in its last request",
    override: override && `from ${overrideOf(override)}`,
  };
  if (unlimited) return `Unlimited ${origins[from]}.`;
  const returns = ({ until }) => kind === "period" && !(Date.parse(until) <= Date.parse(ends));
  const added = extras.map(
    (extra) => `${whole.format(extra.extra)} more${returns(extra) ? " in each period" : ""} from ${overrideOf(extra)}`,
  );
  return `${[`${whole.format(base)} ${origins[from]}`, ...added].join("; ")}.`;
}

function returnOf({ kind, limit, ends, unlimited, needs, rule }) {
  if (needs) return "";
  if (rule) return ends ? `All back by ${dateOf(ends)}.` : "";
  if (unlimited) return `Counted until ${dateOf(ends)}.`;
  if (limit === 0) return "The limit 0 is a ban.";
  if (kind === "slots") return "A slot returns when its request ends.";
  if (!ends) return "";
  return kind === "period" || kind === "fixed"
    ? `Returns on ${dateOf(ends)}.`
    : `Returns gradually, all by ${dateOf(Math.ceil(Date.parse(ends) / 60000) * 60000)}.`;
}

// unknownsOf returns what the requests of a customer may bring that would change a limit.
function unknownsOf({ assumed, bucket, source }, overrides) {
  if (!assumed) return [];
  const isMonthly = allBuckets().some((b) => b.bucket === bucket && b.period === "month");
  const hasFixedDay = overrides.some((o) => o.billing_day);
  return [!source.override && "another plan or limit", isMonthly && !hasFixedDay && "a billing day"].filter(Boolean);
}

// showBars shows the limits of an answer of /v1/why.
export function showBars({ limits, incomplete, verdict, overrides }, subject) {
  const unknownsIn = (l) => (verdict.state === "not_limited" ? [] : unknownsOf(l, overrides)); // one note covers them
  const unknowns = [...new Set(limits.flatMap(unknownsIn))];
  write($("assumed"), unknowns.length ? `Why “probably”: requests may bring ${unknowns.join(", or ")}.` : "");
  const refusing = verdict.limits.map((l) => nameOf(l, subject));
  const item = () => $("bar").content.firstElementChild.cloneNode(true);
  children($("bars"), limits, item, (node, l) => {
    const part = (name) => node.querySelector(`.${name}`);
    const isLow = l.kind === "period" && incomplete.length > 0;
    const isAssumed = unknownsIn(l).length > 0;
    const doubts = [
      l.unread && "No node answered for this count.",
      l.estimated && "This is the estimate of a full node. It may be too high.",
      isLow && "The count may be too low.",
      l.too_costly && `${leftOf(l)}.`,
      !l.enforced && "In shadow mode, so it refuses nothing.",
    ];
    const hedge = l.estimated ? "at most " : isLow ? "at least " : isAssumed ? "probably " : "";
    write(part("name"), nameOf(l, subject));
    write(part("count"), l.unread ? `unknown, of ${l.unlimited ? "no limit" : whole.format(l.limit) + perOf(l)}` : hedge + useOf(l));
    write(part("source"), sourceOf(l));
    write(part("returns"), returnOf(l));
    write(part("doubt"), doubts.filter(Boolean).join(" "));
    mark(node, "class", l.unread || isAssumed || isLow ? "unsure" : refusing.includes(nameOf(l, subject)) && "full");
    fill(node, l.unread || l.needs ? { used: 0, limit: 1 } : l);
    node.querySelector("button").hidden = !canRefund(l);
    node.querySelector("button").onclick = () => offerRefund(l, subject);
  });
}
