package cli

import (
	"io"
	"strings"
	"testing"
)

func TestOnlyMisspeltVariablesStopTheStart(t *testing.T) {
	for entry, want := range map[string]string{
		"WEIR_REPLICA=0":              "unknown variable WEIR_REPLICA; did you mean WEIR_REPLICAS?",
		"WEIR_TOKENSFILE=/etc/tokens": "unknown variable WEIR_TOKENSFILE; did you mean WEIR_TOKENS_FILE?",
		"WEIR_JION=a:1":               "unknown variable WEIR_JION; did you mean WEIR_JOIN?",
		"WEIR_NODES=http://weir:8080": "warning",
		"WEIR_TOKEN=t":                "warning",
		"WEIR_URL=http://weir":        "warning",
		"WEIR_VERSION=1.2":            "warning",
		"WEIR_HTTP_PORT=8080":         "warning",
		"WEIR_ADMIN_PORT=8081":        "warning",
		"WEIR_CLUSTER_ID=7":           "warning",
		"WEIR_=":                      "warning",
		"WEIR_REPLICAS=0":             "",
		"WEIR_TOKEN_FILE=token":       "", // of the commands that ask a node
		"WEIRD_REPLICA=0":             "",
		"weir_replica=0":              "",
		"WEIR_TEST_ALL=1":             "",

		// These are what Kubernetes 1.34 sets for the services weir and weir-nodes.
		"WEIR_SERVICE_HOST=10.96.0.7":                   "",
		"WEIR_SERVICE_PORT=8080":                        "",
		"WEIR_SERVICE_PORT_HTTP=8080":                   "",
		"WEIR_PORT=tcp://10.96.0.7:8080":                "",
		"WEIR_PORT_8080_TCP=tcp://10.96.0.7:8080":       "",
		"WEIR_PORT_8080_TCP_PROTO=tcp":                  "",
		"WEIR_PORT_8080_TCP_PORT=8080":                  "",
		"WEIR_PORT_8080_TCP_ADDR=10.96.0.7":             "",
		"WEIR_NODES_SERVICE_HOST=10.96.0.8":             "",
		"WEIR_NODES_SERVICE_PORT_GOSSIP_UDP=7946":       "",
		"WEIR_NODES_PORT=udp://10.96.0.8:7946":          "",
		"WEIR_NODES_PORT_7946_UDP=udp://10.96.0.8:7946": "",
		"WEIR_NODES_PORT_7946_UDP_ADDR=10.96.0.8":       "",
	} {
		got := ""
		if err := validateEnvironment([]string{"PATH=/bin", entry}); err != nil {
			got = err.Error()
		} else if unknownVariables([]string{entry}) != nil {
			got = "warning"
		}
		same(t, entry, got, want)
	}
	t.Setenv("WEIR_REPLICA", "0")
	t.Setenv("WEIR_JOINT", "a:1")
	for _, args := range [][]string{nil, {"status"}} {
		expect(t, exitUsage, "", "weir: unknown variable WEIR_JOINT; did you mean WEIR_JOIN?; unknown variable WEIR_REPLICA; did you mean WEIR_REPLICAS?\n", args...)
	}
	if _, _, err := parseFlags([]string{"--help"}, io.Discard); err != nil {
		t.Errorf("--help: %v", err)
	}
}

func TestBareCommandPrintsTheHelpUnlessAVariableConfiguresANode(t *testing.T) {
	_, help, _ := command("--help")
	t.Setenv("WEIR_TEST_ALL", "1")
	t.Setenv("WEIR_SERVICE_HOST", "10.96.0.7") // Kubernetes sets it for a service called weir.
	t.Setenv("WEIR_TOKEN_FILE", "token")       // Only the commands that ask a node read it.
	t.Setenv("WEIR_POLICY", "")
	expect(t, exitUsage, "", help)

	t.Setenv("WEIR_POLICY_FN", "p.yaml")
	expect(t, exitUsage, "", help+"weir: ignoring the unknown variable WEIR_POLICY_FN; did you mean WEIR_POLICY?\n")
}

func TestAnyArgumentOrVariableOfANodeSelectsServe(t *testing.T) {
	expectServe := func(args ...string) {
		t.Helper()
		selected, line, err := parseFlags(args, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		if selected != &line.Serve || line.isBare {
			t.Errorf("weir %q selects %T, and isBare is %t", args, selected, line.isBare)
		}
	}
	expectServe("serve")
	expectServe("--in-memory")
	t.Setenv("WEIR_HTTP", "127.0.0.1:8080") // A variable counts even if it repeats the default.
	expectServe()
}

func TestForeignVariablesGetAWarning(t *testing.T) {
	t.Setenv("WEIR_VERSION", "1.2")
	t.Setenv("WEIR_POLICY_FN", "p.yaml")
	expect(t, exitOK, "weir "+versionText()+"\n", "weir: ignoring the unknown variable WEIR_POLICY_FN; did you mean WEIR_POLICY?\n"+
		"weir: ignoring the unknown variable WEIR_VERSION; weir serve --help shows the variable of each flag\n", "version")
	_, _, log := command("--log-format", "json", "--policy", "missing.yaml")
	if want := `"msg":"ignoring an unknown variable","variable":"WEIR_VERSION"`; !strings.Contains(log, want) {
		t.Errorf("the log of a node lacks %s:\n%s", want, log)
	}
}

func TestNoFlagHasTheVariableOfAKubernetesService(t *testing.T) {
	for _, name := range knownVariables() {
		for _, value := range []string{"", "tcp://10.96.0.7:8080"} {
			if serviceLink.MatchString(name + "=" + value) {
				t.Errorf("Kubernetes could set %s", name)
			}
		}
	}
}
