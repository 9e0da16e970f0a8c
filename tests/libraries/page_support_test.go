package libraries

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/node/daemon"
	"weir/tests/kit/nodetest"
)

const supportToken = "support-token-of-a-test"

func TestStatusPageServesSupport(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	files := nodetest.NewCredentials(t)
	files.Write("tokens", []byte("admin "+nodetest.AdminToken+"\nsupport "+supportToken+" anna\n"))
	started := 0
	s := newShop(t, func(c *daemon.Config) {
		started++
		c.Name, c.Cluster = fmt.Sprint("weir-", started), "production"
		c.Credentials.Secret, c.Credentials.Tokens = files.Path("secret"), files.Path("tokens")
		c.Snapshot = filepath.Join(t.TempDir(), "state")
	})
	s.client.Token = nodetest.AdminToken
	s.spend("acme", 1234)
	s.nodes.Clock.Advance(35 * 24 * time.Hour)
	s.post("/v1/overrides?by=billing", `[{"params":{"org":"acme"},"flags":["PRO"],"reason":"contract 17"}]`)
	s.spend("acme", 50_000)

	// Find a customer.
	s.open("")
	s.focuses("#token")
	s.press(supportToken + "\r")
	s.shows("#quota-list tbody th", "org=acme")
	s.shows("main h2, #verdict, #try-title", "Fullest quotas")
	s.enter("search", "acme")
	s.shows("#reason", "Refused: monthly is used up, 50,000 of 50,000. It returns on "+march+".")
	s.shows("#previous tbody :is(th, td)", "monthly", "1,234 of 5,000 (24 %)", "Sun, Feb 1, 2026, 00:00 UTC")

	// Give it a top-up.
	s.choose("note", "ticket 4711")
	s.enter("amount", "10,000")
	s.shows("#bars li:first-child .count", "50,000 of 60,000 (83 %)")
	same(t, "acme is allowed", fmt.Sprint(s.spend("acme", 1)), "true")

	// Refund units of this period and of the last one, and reset.
	const first = "#bars li:first-child button"
	s.click(first)
	s.focuses("#refund-amount")
	s.press("501\r")
	s.shows("#refund .error", "Say why, such as a ticket.")
	s.press("<b>outage</b>")
	s.press("\r")
	s.shows("#saved, #bars li:first-child .count", "The use in monthly for org=acme went from 50,001 to 49,500.", "49,500 of 60,000 (82 %)")
	s.shows("#previous tbody td:nth-child(2)", "1,234 of 5,000 (24 %)") // the dialog offers that period only if the page has it
	s.click(first)
	s.focuses("#refund-amount")
	s.press("234\tP\twrong invoice\r")
	s.shows("#previous tbody td:nth-child(2)", "1,000 of 5,000 (20 %)")
	s.click("#bars li:last-child button")
	s.shows("#refund :is(h2, button)", "Refund or reset burst for org=acme", "Refund one request", "Reset…", "Cancel")
	s.press("a loop")
	s.click("#refund-reset")
	s.shows("#sure-question", "Erase 2 used in burst for org=acme?")
	s.click("#sure-yes")

	// Read the history.
	const now, january = "Thu, Feb 5, 2026, 00:00 UTC", " in the period until 2026-02-01 00:00 UTC"
	s.shows("#history tbody :is(th, td)",
		now, "anna", "reset burst", "2 of 60", "0 of 60", "a loop",
		now, "anna", "refund monthly", "1,234"+january, "1,000"+january, "wrong invoice",
		now, "anna", "refund monthly", "50,001 of 60,000", "49,500 of 60,000", "<b>outage</b>",
		now, "anna", "set extra-N", "–", "monthly +10000, until 2026-03-01 00:00 UTC", "ticket 4711",
		now, "billing (unverified)", "import", "–", "plan PRO", "contract 17")
	s.legible("support reads the history")

	// An operator sees a blocked account by its name.
	for _, credential := range []string{"session", "bot", "bearer", "admin_api_key"} {
		s.post("/v1/block?by=bob", `{"caller":{"account":"1001","credential":"`+credential+`"},"for":"1h"}`)
	}
	s.click("#back")
	s.click("#forget")
	s.focuses("#token")
	s.press(nodetest.AdminToken + "\r")
	s.shows("#blocks tbody th", "account 1001 (admin_api_key, bearer, bot, session)")
	for _, complaint := range s.complaints() {
		if !strings.Contains(complaint, "status of 401") {
			t.Error(complaint)
		}
	}
}
