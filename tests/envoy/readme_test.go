package envoy

import (
	"os/exec"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
)

// run is a call that a test repeats until it is refused.
type run struct {
	call    string
	allowed int
}

// always is more than any limit of the examples.
const always = 501

// examples has calls for each example in the original's README, in its order.
var examples = []struct {
	domain string
	runs   []run
}{
	{"mongo_cps", []run{{"database=users", 500}, {"database=default", 500}, {"database=other", always}}},
	{"messaging", []run{
		{"message_type=marketing,to_number=1", 5}, {"message_type=marketing,to_number=2", 5}, {"to_number=1", 100},
		{"message_type=marketing", always}, {"message_type=marketing,to_number=3 to_number=3 +20", 5},
	}},
	{"edge_proxy_per_ip", []run{{"remote_address=50.0.0.1", 10}, {"remote_address=50.0.0.2", 10}, {"remote_address=50.0.0.5", 0}}},
	{"example4", []run{{"key=value,subkey=subvalue", always}, {"key=value", 300}}},
	{"example4", []run{{"key=value,subkey=subvalue", 300}, {"key=value", always}}},
	{"internal", []run{{"ldap=x", always}, {"azure=x", 100}, {"ldap=y azure=y", 100}}},
	{"example6", []run{{"service=auth-service,user=user-a", always}, {"service=auth-service,user=user-b", 20}}},
	{"example7", []run{
		{"key_1=value_1,user=bkthomps key_2=value_2,user=bkthomps", 10}, {"key_1=value_1,user=bkthomps", 5}, {"key_2=value_2,user=bkthomps", 0},
	}},
	{"example8", []run{{"key1=x", 10}, {"key1=y", 10}, {"key1=value1", 20}}},
	{"example9", []run{{"key1=value1", 20}, {"key1=value2", 20}, {"key1=value", 20}, {"key1=valu", always}}},
	{"example10", []run{{"route=api,http_method=GET,subject_id=123", 60}, {"route=web,http_method=POST,subject_id=456", 60}}},
	{"example10_wildcard", []run{{"user=alice,action=readfile,resource=documents", 100}, {"user=alice,action=write,resource=documents", always}}},
	{"example11", []run{
		{"files=files/a.pdf", 10}, {"files=files/b.csv", 0}, {"files_no_share=files_no_share/a.pdf", 10}, {"files_no_share=files_no_share/b.csv", 10},
	}},
	{"example11_metrics", []run{{"route=api/v1,method=GET", 60}, {"route=api/v2,method=GET", 0}, {"route=api/v2,method=PUT", 60}}},
}

// readExamples returns the configurations in the original's README.
func readExamples(t *testing.T) (yamls []string) {
	dir, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/envoyproxy/ratelimit").Output()
	if err != nil {
		t.Fatal(err)
	}
	_, blocks := nodetest.ReadPage(t, strings.TrimSpace(string(dir))+"/README.md")
	for _, b := range blocks {
		if strings.HasPrefix(b.Text, "domain: ") && !strings.HasPrefix(b.Text, "domain: <") {
			yamls = append(yamls, b.Text)
		}
	}
	return yamls
}

func TestExamplesOfReadmeGetEqualAnswers(t *testing.T) {
	yamls := readExamples(t)
	if len(yamls) != len(examples) {
		t.Fatalf("the README has %d examples, this test %d", len(yamls), len(examples))
	}
	for i, example := range examples {
		t.Run(example.domain, func(t *testing.T) {
			p, _ := startPair(t, example.domain, yamls[i])
			for _, r := range example.runs {
				allowed := 0
				for allowed < always && strings.HasPrefix(p.agree(t, r.call), "OK") {
					allowed++
				}
				if allowed != r.allowed {
					t.Errorf("%s: %d calls are allowed, want %d", r.call, allowed, r.allowed)
				}
			}
		})
	}
}
