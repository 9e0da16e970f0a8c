// Posts the server action of the manual to the site in the argument. /login and /checkout have its form, and /home has not.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";

const [action] = Object.keys(JSON.parse(readFileSync(".next/server/server-reference-manifest.json", "utf8")).node);

async function logIn(page, password, address = "192.0.2.1") {
  const headers = { "Next-Action": action, "X-Forwarded-For": address };
  const response = await fetch(process.argv[2] + page, {
    method: "POST",
    headers,
    body: JSON.stringify(["", password]),
    redirect: "manual",
  });
  const text = await response.text();
  return response.headers.get("X-Action-Redirect") ?? /Wrong password|again in \d+ s/.exec(text)?.[0] ?? text;
}

for (const page of ["/login", "/checkout", "/login"]) assert.equal(await logIn(page, "right"), "/home;push");
for (let i = 0; i < 5; i++) assert.equal(await logIn("/home", "wrong"), i < 2 ? "Wrong password" : "again in 1800 s");
assert.equal(await logIn("/checkout", "right"), "again in 1800 s");
assert.equal(await logIn("/home", "wrong", "192.0.2.2"), "Wrong password");
