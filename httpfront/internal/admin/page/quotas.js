// The table of the fullest quotas. A list reads every customer's count, so the page never polls it.

import { countOf, fill, shareOf } from "./bars.js";
import { usageCSV } from "./csv.js";
import { allBuckets } from "./limits.js";
import { $, children, clock, create, exact, mark, read, rows, whole, write } from "./shared.js";
import { labelOf, linkTo, paramsOf } from "./subjects.js";
import { dateOf } from "./values.js";

const timeout = 70000; // milliseconds; a node gives up after a minute
const pageSizes = { first: 10, further: 100, download: 10000 };

let reported = null; // the reported buckets, as JSON
let isStale = true;
let shown = null; // the list in the table: its filter, its rows, and the cursor of the next page
let latest = 0; // number of the request whose answer counts

const readPage = (filter, limit, after = "") =>
  read(`v1/usage?${new URLSearchParams({ ...filter, limit, after })}`, undefined, { timeout });
const quotas = (n) => `${whole.format(n)} ${n === 1 ? "quota" : "quotas"}`;

// readFilter returns the query that the form describes, or null.
function readFilter() {
  const [isValid, above] = $("above").value.match(/^\s*(\d+(?:\.\d+)?)?\s*%?\s*$/) ?? [];
  write($("above-error"), isValid === undefined ? "Write a percentage, such as 80." : "");
  mark($("above"), "aria-invalid", isValid === undefined);
  const filter = { bucket: $("reported").value, above, previous: $("period").value };
  return isValid === undefined ? null : Object.fromEntries(Object.entries(filter).filter(([, value]) => value));
}

function row(usage) {
  const { bucket, key, used, limit, ends } = usage;
  const hasParams = Object.keys(paramsOf(key)).length > 0;
  const subject = key.account ? { account: key.account } : hasParams ? { params: paramsOf(key) } : { bucket };
  return [
    { text: labelOf({ params: key }) || "everybody", link: linkTo(subject) },
    { text: bucket, kind: "word" },
    countOf(usage),
    { text: shareOf(usage), kind: used >= limit ? "meter full" : "meter" },
    dateOf(ends),
  ];
}

function warn(text) {
  write($("quota-warning"), text);
}

// load shows the first page of a list, or adds the next page to the list in the table.
async function load(filter, earlier) {
  const request = ++latest;
  isStale = false;
  write($("quota-count"), "Reading the counts…");
  const { answer, problem } = await readPage(filter, earlier ? pageSizes.further : pageSizes.first, earlier?.next);
  if (request !== latest) return;
  shown = answer && { filter, usage: [...(earlier?.usage ?? []), ...answer.usage], next: answer.next };
  const usage = shown?.usage ?? [];
  rows("quota-list", usage.map(row));
  for (const [i, quota] of usage.entries()) fill($("quota-list").tBodies[0].rows[i], quota);
  $("quota-list").hidden = usage.length === 0;
  $("more").hidden = !shown?.next;
  if (!answer) {
    isStale = $("main").hidden; // ask again after the login
    write($("quota-count"), "");
    warn(`No list: ${problem}`);
    return;
  }
  const count = answer.next ? `The fullest ${whole.format(usage.length)} of ${quotas(answer.total)}` : quotas(answer.total);
  const above = filter.above ? ` at ${filter.above}\u00a0% or more` : "";
  write(
    $("quota-count"),
    `${count}${above}${filter.previous ? " in the previous period" : ""}, read at ${clock(Date.now() / 1000, exact)}.`,
  );
  warn(answer.incomplete.length ? `This list is incomplete: ${answer.incomplete.join("; ")}.` : "");
}

function reload() {
  const filter = readFilter();
  if (filter) load(filter);
}

function save(name, text) {
  const url = URL.createObjectURL(new Blob(["\ufeff", text], { type: "text/csv" })); // without the mark, Excel assumes another encoding
  create("a", { href: url, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(url), 60000);
}

// download saves all pages of the list that the form describes. If one fails, it saves nothing.
async function download() {
  const filter = readFilter();
  if (!filter) return;
  const usage = [];
  const gaps = new Set();
  let parts = [];
  let after;
  do {
    write($("downloaded"), `Reading the counts… ${usage.length ? whole.format(usage.length) : ""}`);
    const { answer, problem } = await readPage(filter, pageSizes.download, after);
    if (!answer) return write($("downloaded"), `Nothing saved: ${problem}`);
    usage.push(...answer.usage);
    for (const gap of answer.incomplete) gaps.add(gap);
    parts = answer.parts ?? parts;
    after = answer.next;
  } while (after);
  const words = ["usage", filter.bucket, filter.previous && "previous", filter.above && `above-${filter.above}`, gaps.size && "incomplete"];
  const name = `${words.filter(Boolean).join("-").replaceAll("/", "-")}.csv`; // a bucket may be called shop/monthly
  save(name, usageCSV(usage, parts));
  write($("downloaded"), `${name} has ${quotas(usage.length)}.${gaps.size ? ` It is incomplete: ${[...gaps].join("; ")}.` : ""}`);
}

// updateQuotas reads the list when the overview first appears, and after a change of a customer or of the reported buckets.
export function updateQuotas() {
  const names = allBuckets()
    .filter((b) => b.report)
    .map((b) => b.bucket);
  if (JSON.stringify(names) !== reported) {
    reported = JSON.stringify(names);
    isStale = true;
    children(
      $("reported"),
      ["", ...names],
      () => create("option"),
      (option, name) => {
        option.value = name;
        write(option, name || "All");
      },
    );
    $("reported").parentElement.hidden = names.length < 2;
    $("unreported").hidden = names.length > 0;
    $("quotas").hidden = names.length === 0;
  }
  if (isStale && names.length && !$("overview").hidden && !$("main").hidden) reload();
}

$("filter").addEventListener("submit", (event) => {
  event.preventDefault();
  reload();
});
$("filter").addEventListener("change", ({ target }) => target.id === "above" || reload());
$("more").addEventListener("click", () => load(shown.filter, shown));
$("download").addEventListener("click", async ({ currentTarget: button }) => {
  if (button.ariaDisabled) return;
  button.ariaDisabled = "true"; // unlike disabled, it keeps the focus
  await download().finally(() => mark(button, "aria-disabled", false));
});
document.addEventListener("customerchange", () => {
  isStale = true;
});
window.addEventListener("hashchange", updateQuotas);
