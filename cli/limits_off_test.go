package cli

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/node/daemon"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

func TestCommandsAndTheLogSayThatLimitsAreOff(t *testing.T) {
	t.Parallel()
	for setting, warning := range map[string]string{
		"switches: {disable_rate_limits: true}": "switches.disable_rate_limits turns off global and all buckets; remove it to enforce them",
		"test_mode: true": "test_mode turns off all limits of the policy, " +
			"unless a request sends test.enforce; use it only for a test suite",
	} {
		t.Run(setting, func(t *testing.T) {
			t.Parallel()
			c, off := startWithPlans(t), planRules+setting
			// said returns the exit status of a command, and how often it warns.
			said := func(output string) string { return fmt.Sprint(output[:1], " ", strings.Count(output, warning)) }
			check := func() string {
				status, _, stderr := command("policy", "check", c.file)
				return said(fmt.Sprint(status, stderr))
			}
			reload := func(rules string) string {
				nodetest.PutFile(t, c.file, rules)
				return said(c.run("reload"))
			}
			same(t, "check while they are on", check(), "0 0")
			same(t, "preview", said(c.preview(planRules, off)), "0 1")
			same(t, "the log while they are on", linesWith(c.log.String(), "limits are off"), "")
			same(t, "reload", reload(off), "0 1")
			same(t, "check", check(), "0 1")
			same(t, "status", said(c.run("status")), "0 1")
			same(t, "the log", fmt.Sprint(strings.Contains(c.log.String(), warning)), "true")
			same(t, "preview of the way back", said(c.preview("", "")), "1 0")
			same(t, "reload of the way back", reload(planRules), "0 0")
			same(t, "status afterwards", said(c.run("status")), "0 0")

			log := new(nodetest.Output)
			nodetest.Start(t, 1, nodetest.ParsePolicy(t, off), testclock.New(), func(c *daemon.Config) {
				c.Log = slog.New(slog.NewTextHandler(log, nil))
			})
			same(t, "the log of a start", fmt.Sprint(strings.Count(log.String(), warning)), "1")
		})
	}
}

func TestCheckNamesTheNamespaceWhoseLimitsAreOff(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, rules := range map[string]string{"default.yaml": "", "shop.yaml": "switches: {disable_rate_limits: true}"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("version: 1\n"+rules), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	status, _, stderr := command("policy", "check", dir)
	same(t, "check", fmt.Sprint(status, " ", linesWith(stderr, "turns off")), "0 "+filepath.Join(dir, "shop.yaml")+
		": warning: switches.disable_rate_limits turns off global and all buckets in the namespace shop; remove it to enforce them\n")
}
