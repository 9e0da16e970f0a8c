package admin_test

import (
	"strings"
	"testing"
)

const sharedBuckets = `
version: 1
credentials: [api_key]
buckets:
  prompt:  {limit: 9, period: month, starts: 17, zone: Europe/Berlin, key: [params.org, ip64], optional: true, counts: costs.prompt}
  running: {limit: 2, hold: 2m, key: []}
routes: {"*": [prompt, running]}
`

func TestRoutesAndInspectDescribeKeysPeriodsAndSlots(t *testing.T) {
	n := start(t, setup{Rules: sharedBuckets})
	same(t, "routes", n.Send("GET", n.Admin+"/v1/routes", "").Body,
		`{"routes":[{"route":"*","params":[],"buckets":["prompt","running"],"when":[]}],"buckets":[`+
			`{"bucket":"prompt","params":[],"window":2678400,"counts":"costs.prompt","limit":9,"key":["params.org","ip64"],"optional":true,`+
			`"period":"month","zone":"Europe/Berlin","starts":"17"},`+
			`{"bucket":"running","params":[],"window":120,"counts":"requests","limit":2,"key":[],"hold":120}],"credentials":["api_key"]}`+"\n")
	_, place, _ := strings.Cut(post(n, "/v1/inspect", `{"route":"GET /a","action":"release","hold":"00"}`), `"backup":"",`)
	same(t, "inspected", place, `"key":[],"hold":120}]}`)
}

func TestWhyFindsOperationsByParamsAndAddress(t *testing.T) {
	n := start(t, setup{Rules: "version: 1\nallowances: {invite: {r: {kind: bucket, key: [params.org, ip64], limit: 1, window: 9s}}}"})
	for range 2 {
		n.Send("POST", n.API+"/v1/allowances/invite", `{"subject":{"account":"7","ip":"192.0.2.1"},"params":{"org":"a b"}}`)
	}
	want := strings.Replace(refusedBy("bucket", "invite/r", "", "192.0.2.1", 1, "00:00:00", `9,"params":"org=a%20b"`), "GET /plain", "", 1)
	for _, by := range []string{`"ip":"192.0.2.1"`, `"params":{"org":"a b"}`, `"bucket":"invite/r"`} {
		same(t, by, askWhy(n, by), explained("", want, ""))
	}
}

func TestRoutesShowTheirCosts(t *testing.T) {
	n := start(t, setup{Rules: "version: 1\nbuckets: {a: {limit: 9, window: 1s}, b: {limit: 9, window: 1s}}\nroutes: {ANY /: [{b: 0}, {a: 2}]}"})
	routes, _, _ := strings.Cut(n.Send("GET", n.Admin+"/v1/routes", "").Body, "}],")
	same(t, "routes", routes, `{"routes":[{"route":"ANY /","params":[],"buckets":["b","a"],"when":[],"costs":{"a":2,"b":0}`)
}

func TestRoutesShowLimitsApartFromBursts(t *testing.T) {
	n := start(t, setup{Rules: "version: 1\nbuckets: {api: {limit: 100, window: 1s, burst: 500}, closed: {limit: 0, window: 1s}}"})
	same(t, "routes", n.Send("GET", n.Admin+"/v1/routes", "").Body, `{"routes":[],"buckets":[`+
		`{"bucket":"api","params":[],"window":5,"counts":"requests","limit":100,"burst":500,"per":1},`+
		`{"bucket":"closed","params":[],"window":1,"counts":"requests","limit":0}]}`+"\n")
}
