package gateways

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
)

const namespacesPage = docs + "namespaces.md"

// policyOfPage returns a file of docs/namespaces.md. Its month has begun about two weeks ago, so it does not end during a test.
func policyOfPage(t *testing.T, name string) string {
	starts := fmt.Sprint("period: month, starts: ", (time.Now().UTC().Day()+13)%28+1)
	return strings.Replace(nodetest.Block(t, namespacesPage, name), "period: month", starts, 1)
}

// runAsOperator runs commands in a directory, with weir and the variables that lead it to a node.
func runAsOperator(t *testing.T, dir string, env []string, commands string) (output string, err error) {
	bash := exec.CommandContext(t.Context(), "bash", "-euo", "pipefail", "-c", fmt.Sprintf("weir() { %q \"$@\"; }\n%s", nodetest.Program(t), commands))
	bash.Dir = dir
	bash.Env = append(bash.Environ(), append(env, "WEIR_TIMEOUT=1m")...)
	printed, err := bash.CombinedOutput()
	return string(printed), err
}

func TestCommandsOfSeveralApplicationsWork(t *testing.T) {
	needs(t, "curl", "jq")
	t.Parallel()
	dir, net := t.TempDir(), nodetest.NewLoopback(t)
	for _, name := range []string{"default.yaml", "shop.yaml", "blog.yaml"} {
		putFile(t, filepath.Join(dir, "policies", name), policyOfPage(t, name))
	}
	run := func(commands string) string {
		t.Helper()
		env := []string{"WEIR_HTTP=" + net.At(1, 8080), "WEIR_ADMIN=" + net.At(1, 8081)}
		printed, err := runAsOperator(t, dir, env, strings.ReplaceAll(commands, "127.0.0.1:8080", net.At(1, 8080)))
		if err != nil {
			t.Fatalf("%s: %v\n%s", commands, err, printed)
		}
		return printed
	}
	check, serve, _ := strings.Cut(nodetest.Block(t, namespacesPage, "start"), "\n")
	run(check)
	command := exec.Command(nodetest.Program(t), net.Flags(1, strings.Fields(serve)[1:]...)...)
	command.Dir = dir
	nodetest.RunCmd(t, command).AwaitReady()

	page, blocks := nodetest.ReadPage(t, namespacesPage)
	examples := 0
	for i, b := range blocks {
		if b.Language != "sh" {
			continue
		}
		examples++
		if printed := run(b.Text); !prints(blocks[i+1].Text, printed) {
			t.Errorf("%s\nprints\n%s\nand not\n%s", b.Text, printed, blocks[i+1].Text)
		}
	}
	for _, m := range regexp.MustCompile("\\| `(weir (?:policy check|policy preview|decide) .*?)`").FindAllStringSubmatch(page, -1) {
		examples++
		run(m[1])
	}
	same(t, "examples", fmt.Sprint(examples), "5")
}
