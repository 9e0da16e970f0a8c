package cli

import (
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
)

func TestBlockCoversTheCredentialsOfAnAccount(t *testing.T) {
	t.Parallel()
	c, admin := start(t)
	// refused returns which callers of the account are refused.
	refused := func() (names string) {
		for _, caller := range []string{`"credential":"session"`, `"credential":"bot"`, `"credential":"bearer"`, `"credential":"admin_api_key"`, `"credential":"bearer","application":"7"`} {
			if !nodetest.Parse[nodetest.Decision](t, c.Decide(`{"route":"GET /users/@me","caller":{"account":"1001",`+caller+`}}`)).Allowed {
				names += caller + " "
			}
		}
		return names
	}
	const tokens = `"credential":"bearer" "credential":"bearer","application":"7" `
	expect(t, exitOK, "Account 1001 is blocked until 01:00:00 UTC\n", "",
		admin("block", "--account", "1001", "--for", "1h", "--reason", "ticket 4711", "--by", "anna")...)
	same(t, "refused", refused(), `"credential":"session" "credential":"bot" "credential":"bearer" "credential":"admin_api_key" "credential":"bearer","application":"7" `)
	other := c.Decide(`{"route":"GET /users/@me","caller":{"account":"1002","credential":"bearer","application":"7"}}`)
	same(t, "another account of the application", fmt.Sprint(nodetest.Parse[nodetest.Decision](t, other).Allowed), "true")
	expect(t, exitOK, "Account 1001 is no longer blocked\n", "", admin("unblock", "--account", "1001")...)
	same(t, "refused", refused(), "")

	// lift returns the end of a line that names a command.
	lift := func(flag, value string) string {
		return "; to lift that: weir " + strings.Join(admin("unblock", "--account", "1001", flag, value), " ") + "\n"
	}
	command(admin("block", "--account", "1001", "--credential", "bearer", "--for", "1h")...)
	expect(t, exitOK, "Account 1001 (bearer 7) was not blocked itself, but all bearer tokens of the account are"+
		lift("--credential", "bearer"), "",
		admin("unblock", "--account", "1001", "--application", "7")...)
	same(t, "refused", refused(), tokens)

	// The application 8 has sent no request, so only its block names it.
	expect(t, exitOK, "Account 1001 (bearer 8) is blocked until 2026-01-03 00:00:00 UTC\n", "",
		admin("block", "--account", "1001", "--application", "8", "--for", "2d")...)
	expect(t, exitOK, "Account 1001 is no longer blocked as a whole\nThe application 8 stays blocked until 2026-01-03 00:00:00 UTC"+
		lift("--application", "8"), "", admin("unblock", "--account", "1001")...)
	same(t, "refused", refused(), "")
	expect(t, exitOK, "Account 1001 (bearer 8) is no longer blocked\n"+penaltiesUnchecked, "",
		admin("unblock", "--account", "1001", "--application", "8")...)

	command(admin("block", "--account", "1001", "--application", "7", "--for", "1h")...)
	same(t, "refused", refused(), `"credential":"bearer","application":"7" `)
	command(admin("unblock", "--account", "1001", "--application", "7")...)
	expect(t, exitOK, "Account 1001 was not blocked\n", "", admin("unblock", "--account", "1001")...)
}

func TestBlockOfAddressOrHash(t *testing.T) {
	t.Parallel()
	_, admin := start(t)
	expect(t, exitOK, "Address 203.0.113.7 is blocked until 00:01:00 UTC\nThis does not cover requests from there with an account\n", "",
		admin("block", "--ip", "203.0.113.7", "--for", "1m")...)
	expect(t, exitOK, "Caller 0123456789abcdef is blocked until 00:01:00 UTC\n", "",
		admin("block", "--caller", "0123456789abcdef", "--for", "1m")...)
	expect(t, exitOK, `{"caller_hash":"0123456789abcdef","was_blocked":true,"unreached":0}`+"\n", "",
		admin("unblock", "--caller", "0123456789abcdef", "--json")...)
}

func TestWhyDoesNotExceptHandlersFromTheBlockOfAnAddress(t *testing.T) {
	t.Parallel()
	c := startThree(t, bruteForce)
	c.run("block --ip 203.0.113.7 --for 1h")
	says := c.run("why --ip 203.0.113.7")
	same(t, says, fmt.Sprint(strings.Contains(says, "is blocked"), strings.Contains(says, "handlers")), "true false")
}

func TestBlockSaysThatItCoversOnlySomeCredentials(t *testing.T) {
	t.Parallel()
	var changes atomic.Int64
	address := failingNode(t, func(w http.ResponseWriter, _ *http.Request) {
		if changes.Add(1) == 1 {
			fmt.Fprint(w, `{"caller_hash":"1","ends_at":"2030-01-01T00:00:00Z"}`)
			return
		}
		w.WriteHeader(http.StatusServiceUnavailable)
		fmt.Fprint(w, `{"detail":"full"}`)
	})
	for _, change := range []string{"block --for 1h", "unblock"} {
		changes.Store(0)
		expect(t, exitUsage, "", "weir: http://"+address+": HTTP 503: full; it is done for 1 of 4 credentials, and repeating the command is harmless\n",
			append(strings.Fields(change), "--account", "1", "--admin", address)...)
	}
}

func TestUnblockNamesTheCommandThatEndsABlockOfABucket(t *testing.T) {
	t.Parallel()
	c := startThree(t, bruteForce)
	c.DecideMany(3, wrongPassword)
	const unblock, exception = "unblock --ip 203.0.113.7", "This does not cover requests from there with an account"
	c.expectVerdict(unblock, "0 Address 203.0.113.7 was not blocked by an operator\n"+liftAddress+"\n"+exception, login, false)
	c.run("block --ip 203.0.113.7 --for 1h")
	c.expectVerdict(unblock, "0 Address 203.0.113.7 is no longer blocked by an operator\n"+liftAddress+"\n"+exception, login, false)

	reset := regexp.MustCompile(`weir (decide .*)`).FindStringSubmatch(c.run(unblock))[1]
	status, _, stderr := command(strings.Fields(reset)...)
	same(t, reset, fmt.Sprint(status, stderr), "0")
	c.expectVerdict(unblock, "0 Address 203.0.113.7 was not blocked\n"+exception, login, true)
}

func TestBlocksThatBucketsStartAreCounted(t *testing.T) {
	t.Parallel()
	c := startThree(t, bruteForce)
	for i := range 30 { // each node holds some
		c.DecideMany(5, strings.Replace(wrongPassword, ".7", "."+strconv.Itoa(i), 1))
	}
	c.Clock.Advance(15 * time.Minute)
	c.DecideMany(2, wrongPassword)
	var byBucket, others uint64
	for _, n := range c.Nodes {
		started := n.Cluster().Room().PenaltiesStarted("bad_logins")
		byBucket += started
		others += n.Cluster().Room().PenaltiesStarted("")
		line := fmt.Sprintf("weir_blocks_started_total{bucket=\"bad_logins\"} %d\n", started)
		_, metrics := nodetest.Get(t, "http://"+n.Self().Admin+"/metrics")
		same(t, "the metric", find(`weir_blocks_started_total{bucket="b.*\n`, metrics), line)
	}
	same(t, "blocks", fmt.Sprint(byBucket, others), "31 0")
}
