package cli

import (
	"encoding/json/v2"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// The log has three requests of acme on each of three days. The limit is two a month.
func TestReplayAppliesOverrides(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	for _, day := range []string{"10/Jan", "20/Jan", "10/Feb"} {
		log.WriteString(strings.Repeat(`192.0.2.1 - - [`+day+`/2026:12:00:00 +0000] "GET /orgs/acme HTTP/1.1" 200 1`+"\n", 3))
	}
	const (
		ordinary = "; monthly: the log has no plans, so all callers have the ordinary limit"
		others   = "; the suggested limits consider only their plans; monthly: the log has no plans, so callers without an override have the ordinary limit"
		all      = "; overrides apply to 9 requests" + others
		none     = "; no request has an override; the log needs the same accounts or params, see --account-field and --param-field" + ordinary
	)
	for _, fields := range []string{"", ", report: true, notify: [50%]"} {
		rules := writeTemp(t, "version: 1\nbuckets: {monthly: {limit: 2, period: month, key: [params.org], flags: {PRO: 5}"+fields+"}}\nroutes: {\"GET /orgs/:org\": [monthly]}\n")
		for _, tt := range []struct{ csv, want string }{
			{"", "5 refused" + ordinary},
			{"params.org,flags\nacme,PRO", "1 refused" + all},
			{"params.org,billing_day\nacme,15", "5 refused" + all},
			{"params.org,billing_day,limits.monthly\nacme,5,3", "3 refused" + all},
			{"params.org,name,limits.monthly\nacme,b,9\nacme,a,1", "7 refused" + all},
			{"params.org,extra.monthly,until\nacme,1,2026-01-15", "4 refused; overrides apply to 3 requests" + others},
			{"params.org,name,blocked,until\nacme,block,yes,2026-01-15", "5 refused; blocks refuse 3 requests, which no bucket counts" + ordinary},
			{"params.org,flags\nglobex,GOLD", `weir: warning: FILE: line 2: flags: no bucket with params.org in its key has the plan "GOLD"; use PRO` + "\n5 refused" + none},
			{"params.org,billing_day\nacme,32", "weir: --overrides: FILE: line 2: billing_day: 32 is not between 1 and 31\n"},
			{"params.org,flags,billing_day\nacme,PRO,0", "weir: --overrides: FILE: line 2: billing_day: 0 is not between 1 and 31\n"},
			{"params.org,flags,for\nacme,PRO,3d", "weir: --overrides: FILE: line 2: for: a duration has no start in a log; use until\n"},
		} {
			file, args := writeTemp(t, tt.csv), []string{"replay", "--json", "--policy", rules, writeTemp(t, log.String())}
			if tt.csv != "" {
				args = append(args, "--overrides", file)
			}
			_, stdout, got := command(args...)
			var report struct {
				Refused  int      `json:"refused"`
				Warnings []string `json:"warnings"`
			}
			if json.Unmarshal([]byte(stdout), &report) == nil {
				report.Warnings = slices.DeleteFunc(report.Warnings, func(w string) bool { return strings.HasPrefix(w, "the log has no durations") })
				got += fmt.Sprintf("%d refused; %s", report.Refused, strings.Join(report.Warnings, "; "))
			}
			same(t, tt.csv+fields, strings.ReplaceAll(got, file, "FILE"), tt.want)
		}
	}
}

func TestReplaySuggestsALimitForEachPlan(t *testing.T) {
	t.Parallel()
	log := ""
	for org, n := range map[string]int{"acme": 25, "globex": 4, "initech": 2} {
		log += strings.Repeat(`192.0.2.1 - - [10/Jan/2026:12:00:00 +0000] "GET /orgs/`+org+` HTTP/1.1" 200 1`+"\n", n)
	}
	rules := writeTemp(t, `version: 1
buckets: {org: {limit: 1, window: 1m, key: [params.org], flags: {PRO: {limit: 9, window: 1s}, TEAM: 3}}}
routes: {"GET /orgs/:org": [org]}
`)
	_, stdout, stderr := command("replay", "--policy", rules, "--overrides", writeTemp(t, "params.org,flags\nacme,PRO\nglobex,TEAM"), writeTemp(t, log))
	_, table, _ := strings.Cut(stdout, "unrefused:\n")
	table, _, _ = strings.Cut(table, "\n\n")
	same(t, "suggestions", stderr+table, `BUCKET       KEYS  99%    99.9%  ALL
org          3     30/1m  30/1m  30/1m
  no plan    1     2/1m   2/1m   2/1m
  plan PRO   1     30/1s  30/1s  30/1s
  plan TEAM  1     5/1m   5/1m   5/1m`)
}
