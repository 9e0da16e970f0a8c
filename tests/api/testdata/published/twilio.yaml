# Twilio's published limits. Long codes count only in their own line: a route that waits cannot hold slots, and a
# bucket that all senders share would make them wait for each other.
version: 1
buckets:
  sender:
    {limit: 1, window: 1s, burst: 10, wait: 10h, counts: cost, key: [params.from], refusal: {body: {code: 21611}}}
  messages: {limit: 2000, rolling: 1s, key: [account], refusal: {body: {code: 63017}}}
  running: {limit: 100, hold: 1m, key: [account]}
  codes: {limit: 5, fixed: 10m, key: [params.to], refusal: {body: {code: 60203}}}
routes:
  POST /Senders/:from/Messages: [sender]
  POST /Messages: [messages, running]
  POST /Verifications/:to: [codes]
  "*": [running]
response: {headers: {}, refusal: {body: {code: 20429}}}
