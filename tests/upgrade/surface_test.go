package upgrade

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
)

// surface is a set of things that programs may depend on, such as flags or fields of answers.
type surface map[string]bool

func expectSubset(t *testing.T, old, current surface) {
	t.Helper()
	if len(old) == 0 {
		t.Fatal("nothing was found in the release")
	}
	for _, entry := range slices.Sorted(maps.Keys(old)) {
		if !current[entry] {
			t.Errorf("removed or changed: %s", entry)
		}
	}
	t.Logf("the release has %d entries, the current binary %d", len(old), len(current))
}

var (
	commandInHelp = regexp.MustCompile(`(?m)^  ([a-z]+(?: [a-z]+)?)  `)
	flagInHelp    = regexp.MustCompile(`(?m)^ {2,6}(?:-\w, )?(--[][\w-]+=?)(.*(?:\n {8,}.*)*)`)
	settingInHelp = regexp.MustCompile(`\$WEIR_\w+|\(default [^,)]+`)
)

// flags returns the commands, with their flags, variables and defaults.
func (v version) flags(t *testing.T) surface {
	s := surface{}
	for _, m := range commandInHelp.FindAllStringSubmatch(outputIn(t, ".", v.binary, "--help"), -1) {
		help := outputIn(t, ".", v.binary, append(strings.Fields(m[1]), "--help")...)
		for _, flag := range flagInHelp.FindAllStringSubmatch(help, -1) {
			name := "weir " + m[1] + " " + flag[1]
			s[name] = true
			text := strings.Join(strings.Fields(flag[2]), " ")
			for _, setting := range settingInHelp.FindAllString(text, -1) {
				s[name+" "+strings.TrimPrefix(setting, "(")] = true
			}
		}
	}
	if !s["weir serve --join= $WEIR_JOIN"] {
		t.Fatalf("cannot read the help of %s", v.name)
	}
	return s
}

// answers returns the statuses and typed fields of some answers, and the metrics with their types and
// labels. The node uses the policy file of the release.
func (v version) answers(t *testing.T, release version) surface {
	f := newFleet(t, 0)
	domains := t.TempDir()
	putFile(t, domains+"/shop.yaml",
		"domain: shop\nfixed_windows: false\ndescriptors: [{key: user, rate_limit: {unit: day, requests_per_unit: 8}}]\n")
	flags := []string{"--envoy", f.Net.At(1, 8082), "--envoy-config", domains}
	v.startAlone(f, outputIn(t, ".", release.binary, "policy", "show"), flags...)

	const (
		request = `{"route":"GET /users/@me","caller":{"account":"1","credential":"bot"}}`
		checks  = `{"checks":[{"key":"k","limit":1,"window":"1d"}]}`
		slow    = `"subject":{"channel":"7","account":"1","interval":3600}}`
	)
	return surfaceOf(f, [][2]string{
		{":8080/v1/decide", request},
		{":8080/v1/decide", `[{"route":"GET /users/@me","caller":{}},{"route":"none"}]`},
		{":8080/v1/check", checks},
		{":8080/v1/check", checks},
		{":8080/v1/check", `{"action":"refund",` + checks[1:]},
		{":8080/v1/allowances/send_message", "{" + slow},
		{":8080/v1/allowances/send_message", `{"action":"peek",` + slow},
		{":8080/v1/allowances/send_message", `{"action":"reset",` + slow},
		{":8080/v1/check", `{"action":"reset",` + checks[1:]},
		{":8081/v1/inspect", request},
		{":8081/v1/block", `{"caller":{"account":"1","credential":"bot"},"for":"1h","reason":"spam"}`},
		{":8080/v1/decide", request},
		{":8081/v1/why", `{"account":"1"}`},
		{":8081/v1/blocks"},
		{":8081/v1/unblock", `{"caller":{"account":"1","credential":"bot"}}`},
		{":8081/v1/policy/reload", "{}"},
		{":8081/v1/routes"},
		{":8081/v1/cluster"},
	})
}

// startAlone starts the binary of v as the only node of a fleet.
func (v version) startAlone(f *fleet, policy string, flags ...string) {
	file := tempFile(f.T, "policy", policy)
	own := f.Net.Flags(1, "--policy", file, "--snapshot", file+".snapshot")
	nodetest.RunLine(f.T, nil, slices.Concat([]string{v.binary}, own, flags)...).AwaitReady()
}

// surfaceOf sends calls to the first node, each with a port and path, and a body unless it is a GET. It
// returns the surface of the answers and of the metrics.
func surfaceOf(f *fleet, calls [][2]string) surface {
	s := surface{}
	for i, call := range calls {
		method := http.MethodPost
		if call[1] == "" {
			method = http.MethodGet
		}
		host, _, _ := strings.Cut(f.Net.At(1, 0), ":")
		status, text := nodetest.ReadAnswer(f.Send(method, host+call[0], strings.NewReader(call[1])))
		var answer any
		if err := json.Unmarshal([]byte(text), &answer); err != nil {
			f.T.Fatalf("%s: %v in %s", call[0], err, text)
		}
		if status == http.StatusNotFound {
			f.T.Fatalf("%s: %s", call[0], text)
		}
		s.addFields(fmt.Sprintf("call %d, %s: %d ", i+1, call[0], status), answer)
	}
	_, metrics := f.Get(f.Net.At(1, 8081) + "/metrics")
	// Values of these labels depend on the policy, the build or the calls.
	metrics = regexp.MustCompile(`\b(bucket|hash|version|endpoint|code)="[^"]*"`).ReplaceAllString(metrics, "$1")
	for _, series := range regexp.MustCompile(`(?m)^# TYPE weir_.*|^weir_\w+({.*})?`).FindAllString(metrics, -1) {
		s["metric "+series] = true
	}
	return s
}

func (s surface) addFields(path string, value any) {
	switch value := value.(type) {
	case map[string]any:
		for name, field := range value {
			s.addFields(path+"."+name, field)
		}
	case []any:
		s[path+"[]"] = true
		for _, element := range value {
			s.addFields(path+"[]", element)
		}
	case bool:
		s[fmt.Sprint(path, " ", value)] = true
	default:
		s[fmt.Sprintf("%s %T", path, value)] = true
	}
}
