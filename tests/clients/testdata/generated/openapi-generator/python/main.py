"""Asks a node with the client that openapi-generator makes. The arguments are its URL and a token."""

import sys

import openapi_client as weir  # type: ignore[import-not-found]

api = weir.DecisionsApi(weir.ApiClient(weir.Configuration(host=sys.argv[1], access_token=sys.argv[2])))

request = weir.DecideRequest(route="POST /export", caller=weir.Caller(account="python"))
for _ in range(3):
    decision = api.decide(weir.DecideBody(request)).actual_instance
    if decision.allowed:
        print("allowed")
    else:
        print("refused", decision.status, decision.headers["X-RateLimit-Scope"], decision.body.code)
request.action = weir.BucketAction.REFUND
print("refund", api.decide(weir.DecideBody(request)).actual_instance.buckets[0].remaining)

checks = weir.CheckRequest(checks=[weir.Check(key="python", limit=5, window="1d")])
print("check", api.check(weir.CheckBody(checks)).actual_instance.checks[0].remaining)

invitation = weir.AllowanceBody(weir.AllowanceRequest(subject=weir.Subject(account="python")))
print("allowance", api.ask_allowance("invite", invitation).actual_instance.buckets[0].remaining)
