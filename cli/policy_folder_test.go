package cli

import (
	"encoding/json/v2"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"
)

func withoutHash(output string) string {
	return regexp.MustCompile(`hash \w{16}`).ReplaceAllString(output, "hash H")
}

func TestCheckExaminesAFolder(t *testing.T) {
	t.Parallel()
	const domain = "domain: edge\ndescriptors:\n- {key: user, rate_limit: {unit: minute, requests_per_unit: 5}}\n"
	filled := func(files int) map[string]string {
		more := make(map[string]string)
		for i := range files - 3 {
			more[fmt.Sprintf("team%d.yaml", i)] = "version: 1\n"
		}
		return more
	}
	for name, c := range map[string]struct {
		changes map[string]string
		want    string
	}{
		"good": {nil, "0 DIR: good: namespaces 3, buckets 3, routes 4, hash H\n"},
		"one broken file": {
			map[string]string{"shop.yaml": strings.Replace(shopLimits, "[monthly]", "[montly]", 1)},
			`2 DIR/shop.yaml:2: default.yaml has no bucket "montly"; did you mean monthly?` + "\n" +
				`DIR/shop.yaml:6: a bucket of route "GET /search" is monthly; ` +
				`list it in shared_buckets to count in the one of default.yaml` + "\n",
		},
		"shop.yml": {
			map[string]string{"shop.yaml": "", "shop.yml": shopLimits},
			"2 DIR/shop.yml is not read; name a policy NAME.yaml, where NAME has up to 32 lower-case letters, digits, - and _, " +
				"beginning with a letter\n",
		},
		"no default.yaml": {
			map[string]string{"default.yaml": ""},
			"2 DIR/default.yaml is missing; a folder of policies needs it, even if it only says version: 1\n",
		},
		"Envoy's files": {
			map[string]string{"default.yaml": domain, "shop.yaml": strings.Replace(domain, "edge", "shop", 1), "blog.yaml": ""},
			"0 DIR: good: files for Envoy 2, limits 2\n",
		},
		"one of Envoy's files among policies": {
			map[string]string{"edge.yaml": domain},
			"2 DIR/edge.yaml is a file for --envoy-config; move it to a folder of its own\n",
		},
		"256 files": {filled(256), "0 DIR: good: namespaces 256, buckets 3, routes 4, hash H\n"},
		"257 files": {filled(257), "2 DIR has 257 policies; keep at most 256, or run a further cluster\n"},
	} {
		same(t, name, withoutHash(inFolder(writeFolder(t, c.changes), "policy check DIR")), c.want)
	}
}

func TestCheckOfOneFileFindsItsSharedBuckets(t *testing.T) {
	t.Parallel()
	dir := writeFolder(t, nil)
	api := writeTemp(t, "openapi: 3.1.0\npaths: {/search: {get: }}")
	const good = "0 DIR/shop.yaml: good: buckets 2, routes 2, hash H\n"
	const trips = "ROUTE        ROUND TRIPS  BUCKETS, BY PARTITION  TO SAVE ONE\n" +
		"GET /search  2            user | monthly\n" +
		"*            1            user\n"
	for args, want := range map[string]string{
		"DIR/shop.yaml":                  good,
		"DIR/shop.yaml --round-trips":    good + trips,
		"DIR/shop.yaml --openapi " + api: good + "Operations that fall to \"*\": 0 of 1\nRoutes that match no operation: 0\n",
		"DIR --round-trips": "2 weir: --round-trips and --openapi examine one application; " +
			"name its file instead of the folder\n",
	} {
		same(t, args, withoutHash(inFolder(dir, "policy check "+args)), want)
	}
	same(t, "without default.yaml", inFolder(writeFolder(t, map[string]string{"default.yaml": ""}), "policy check DIR/shop.yaml"),
		"2 DIR/shop.yaml:2: shared_buckets needs a valid default.yaml beside this file: open DIR/default.yaml: no such file or directory\n")
}

// replayInFolder returns the refusals of a replay of shop.yaml, after its warnings and errors.
func replayInFolder(t *testing.T, dir, log, flags string) string {
	t.Helper()
	args := strings.Fields(strings.ReplaceAll("replay --json --policy DIR/shop.yaml "+flags, "DIR", dir))
	_, stdout, stderr := command(append(args, writeTemp(t, log))...)
	var report struct {
		Refused int `json:"refused"`
	}
	if err := json.Unmarshal([]byte(stdout), &report); err != nil {
		t.Fatal(err, stderr)
	}
	return fmt.Sprint(strings.ReplaceAll(stderr, dir, "DIR"), report.Refused, " refused")
}

func TestReplayTreatsAFileAsItsNamespace(t *testing.T) {
	t.Parallel()
	log := strings.Repeat(`192.0.2.1 - acme [10/Jan/2026:12:00:00 +0000] "GET /search HTTP/1.1" 200 1`+"\n", 30)
	defaults := strings.Replace(sharedQuota, "5000,", "12,", 1) + "  user: {limit: 1, window: 1m}\n"
	for _, c := range []struct{ overrides, want string }{
		{"account,flags\nglobex,PRO", "18 refused"},
		{"account,flags\nacme,PRO", "10 refused"},
		{"account,flags,limits.shop/user\nacme,PRO,27", "3 refused"},
		{"account,flags,extra.shop/user\nacme,PRO,5", "5 refused"},
		{"account,flags,limits.blog/user,limits.user\nacme,PRO,27,28", "10 refused"},
		{"account,name,flags\nacme,shop,PRO\nacme,blog,GOLD", "10 refused"},
		{"account,limits.shop/usr\nacme,1", "weir: warning: DIR/overrides.csv: line 2: " +
			`limits.shop/usr: unknown bucket "shop/usr"; use user or monthly` + "\n18 refused"},
	} {
		dir := writeFolder(t, map[string]string{"default.yaml": defaults, "overrides.csv": c.overrides})
		same(t, c.overrides, replayInFolder(t, dir, log, "--overrides DIR/overrides.csv --compare DIR/blog.yaml"), c.want)
	}
	same(t, "a folder", inFolder(writeFolder(t, nil), "replay --policy DIR "+writeTemp(t, log)),
		"2 weir: --policy: DIR is a folder; name the file of the application that has written the logs\n")
}

func TestReplayTakesTheIPv6PrefixFromTheDefaultFile(t *testing.T) {
	t.Parallel()
	const request = ` - - [10/Jan/2026:12:00:00 +0000] "GET / HTTP/1.1" 200 1` + "\n"
	log := strings.Repeat("2001:db8:0:1::1"+request+"2001:db8:0:2::1"+request, 15)
	same(t, "/64", replayInFolder(t, writeFolder(t, nil), log, ""), "0 refused")
	wide := writeFolder(t, map[string]string{"default.yaml": sharedQuota + "client_ip: {ipv6_prefix: 56}\n"})
	same(t, "/56", replayInFolder(t, wide, log, ""), "10 refused")
}

func TestSeveralPoliciesNeedAFolderAndNodes(t *testing.T) {
	t.Parallel()
	const (
		twice    = " --policy DIR/shop.yaml --policy=DIR/blog.yaml"
		proxy    = "proxy --to http://127.0.0.1:1 --trusted-hops 0"
		toFolder = "--policy is given twice; put the files into a folder, one of them as default.yaml, and give --policy FOLDER"
		toNodes  = "a proxy limits one application, so give it one file; " +
			"or run nodes with weir --policy FOLDER, and give the proxy --nodes http://HOST:PORT/ns/NAME"
	)
	dir := writeFolder(t, nil)
	for args, want := range map[string]string{
		twice:                   toFolder,
		"serve" + twice:         toFolder,
		proxy + twice:           "--policy is given twice; " + toNodes,
		proxy + " --policy DIR": "--policy: DIR is a folder; " + toNodes,
		"replay" + twice:        "--policy is given twice; give one file, and another as --compare",
	} {
		same(t, args, inFolder(dir, args), "2 weir: "+want+"\n")
	}
}

func TestPolicyFlagBeatsItsVariable(t *testing.T) {
	t.Setenv("WEIR_POLICY", "variable.yaml")
	for args, want := range map[string]string{"serve": "variable.yaml", "serve --policy flag.yaml": "flag.yaml"} {
		_, line, err := parseFlags(strings.Fields(args), io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		same(t, args, line.Serve.Policy, want)
	}
}
