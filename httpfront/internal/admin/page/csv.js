// Lists of usage as CSV that spreadsheets open safely. The rule for names is that of Text in internal/sheet.

import { printable } from "./shared.js";

const digits = /^\d+$/;
const numeric = /^(\d*[.,]?\d+[eE][+-]?\d+|\d*[.,]\d+%?|\d+%|\d{1,3}(,\d{3})+|\d+([/:-]\d+){1,2}|\d+\.\d+\.\d+)$/;

// isFragile reports whether a spreadsheet would run or rewrite a text.
function isFragile(text) {
  if (/^\p{White_Space}|\p{White_Space}$|^[=+\-@#＝＋－＠]|^(total|grand total|sum)$/iu.test(text)) return true;
  return digits.test(text) ? text.length > 11 || /^0./.test(text) : numeric.test(text);
}

// guard puts an apostrophe before a fragile text, and before one that looks guarded.
function guard(text) {
  const rest = text.replace(/^'+/, "");
  const looksGuarded = rest !== text && (isFragile(rest) || /\p{Nd}/u.test(rest));
  return isFragile(text) || looksGuarded ? `'${text}` : text;
}

// Where semicolons separate, a spreadsheet begins a cell after one, even inside quotes.
const guardFormulas = (text) => text.replace(/;(?='*[\s"]*[=+\-@＝＋－＠])/gu, ";'");

const quote = (cell) => (/[",;]|^\s/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell);

const cellOf = (name) => guardFormulas(guard(printable(name).replaceAll("\n", "\\u000a")));
const columnOf = (part) => cellOf(/^(account|credential|application|route|params\..*)$/.test(part) ? part : `params.${part}`);

// usageCSV returns rows of /v1/usage as weir usage --csv does, with a column for each part of their keys.
// knownParts are those that the node has named, as it does for an empty list.
export function usageCSV(usage, knownParts) {
  const parts = [...new Set([...knownParts, ...usage.flatMap((row) => Object.keys(row.key))])].sort();
  const head = ["bucket", ...parts.map(columnOf), "used", "limit", "starts", "ends"];
  const cells = ({ bucket, key, used, limit, starts, ends }) => {
    const names = [bucket, ...parts.map((part) => (Object.hasOwn(key, part) ? key[part] : ""))];
    return [...names.map(cellOf), String(used), String(limit), starts, ends];
  };
  return [head, ...usage.map(cells)].map((row) => `${row.map(quote).join(",")}\n`).join("");
}
