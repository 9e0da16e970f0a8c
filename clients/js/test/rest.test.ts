// A named wildcard is a parameter, however the middleware finds the route.
import assert from "node:assert/strict";
import { test } from "node:test";
import { matcher, named } from "../dist/middleware/routes.js";

for (const rest of ["*object", "{object...}", ":object{.+}", "<path:object>"]) {
  test(`the rest of a path is the parameter of ${rest}`, () => {
    const route = `PUT /:shop/${rest}`;
    for (const [path, object] of Object.entries({ "/s/a/b%20c": "a/b c", "/s/": "/" })) {
      const want = { shop: "s", object };
      assert.deepEqual(matcher([route])({ method: "PUT", path }), { route: "PUT /:shop/*", params: want });
      assert.deepEqual(named(route)({ path }, { shop: "s" }).params, want);
    }
    assert.deepEqual(named(route)({ path: "/s/a" }, { object: "sent" }).params, { shop: "s", object: "sent" });
  });
}
