// Amounts and ends as people type them, and dates as the page shows them. As in weir's commands, days are those of UTC.

// InputError says what is wrong in the field with an id.
export class InputError extends Error {
  constructor(id, message) {
    super(message);
    this.id = id;
  }
}

// parseAmount reads the field with 10000, 10,000, 10_000 or 10 000. It refuses 10.000, which may mean ten.
export function parseAmount({ id, value }) {
  const amount = Number(value.replace(/\D/g, ""));
  if (!/^\+?(\d+|[1-9]\d{0,2}([,_'\s]\d{3})+)$/.test(value.trim())) throw new InputError(id, "Write a whole number, such as 10,000.");
  if (!Number.isSafeInteger(amount)) throw new InputError(id, "This number is too large.");
  return amount;
}

// parseReason reads the field with the reason of a change. The node keeps at most so many bytes of it.
export function parseReason({ id, value }, maxBytes = 256) {
  const reason = value.trim();
  const { read: fitting } = new TextEncoder().encodeInto(reason, new Uint8Array(maxBytes));
  const excess = [...reason.slice(fitting)].length;
  if (excess === 0) return reason;
  const characters = `${excess} ${excess === 1 ? "character" : "characters"}`;
  throw new InputError(id, `This reason is too long. Shorten it by ${characters}, or give only the number of a ticket.`);
}

const day = 86400;
const weekdays = ["sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday"];
const units = [
  [/^(m|mins?|minutes?)$/, 60],
  [/^(h|hours?)$/, 3600],
  [/^(d|days?)$/, day],
  [/^(w|weeks?)$/, 7 * day],
];

// parseEnd reads a field with a weekday, tomorrow, a duration or a date. It returns Unix seconds, or null for no end.
// A day means its first instant, and a weekday is never today.
export function parseEnd({ id, value }, now) {
  const text = value
    .trim()
    .toLowerCase()
    .replace(/^(until|for) +/, "");
  if (text === "" || text === "never") return null;
  const today = now - (now % day);
  if (text === "tomorrow") return today + day;
  const weekday = weekdays.findIndex((name) => text.length >= 3 && name.startsWith(text));
  if (weekday >= 0) return today + day * ((weekday - new Date(now * 1000).getUTCDay() + 7) % 7 || 7);

  const [, count, word] = text.match(/^([1-9]\d{0,3}) *([a-z]+)$/) ?? [];
  const unit = word && units.find(([names]) => names.test(word));
  if (unit) return now + count * unit[1];

  const [, date, time = "00:00"] = text.match(/^(\d{4}-\d\d-\d\d)(?:[ t](\d\d:\d\d(?::\d\d)?))?(?: utc|z)?$/) ?? [];
  const end = new Date(`${date}T${time}Z`);
  // Date reads 30 February as a day in March.
  if (!date || !end.toJSON()?.startsWith(date))
    throw new InputError(id, "Write a day such as Monday or 2027-01-04, or a duration such as 3d.");
  if (end <= now * 1000) throw new InputError(id, "This is in the past.");
  return end / 1000;
}

const days = new Intl.DateTimeFormat("en", { weekday: "short", day: "numeric", month: "short", year: "numeric", timeZone: "UTC" });

// dateOf shows an instant as "Mon, Jan 4, 2027, 00:00 UTC".
export function dateOf(instant) {
  const date = new Date(instant);
  return `${days.format(date)}, ${date.toISOString().slice(11, 16)}\u00a0UTC`;
}
