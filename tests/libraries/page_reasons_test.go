package libraries

import (
	"strings"
	"testing"
)

func TestFormObjectsToALongReasonBeforeItAsks(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	s := newShop(t)
	s.open("#params.org=acme")
	s.shows("#add", "Add the override")
	s.set("bucket", "burst")
	s.set("amount", "5")
	s.set("note", strings.Repeat("x", 257))
	s.enter("until", "1h")
	s.shows("#note-error", "This reason is too long. Shorten it by 1 character, or give only the number of a ticket.")

	s.set("kind", "block")
	s.set("note", strings.Repeat("é", 300))
	s.enter("until", "1h")
	s.shows("#note-error, #sure-question", "This reason is too long. Shorten it by 236 characters, or give only the number of a ticket.")
	s.set("note", strings.Repeat("é", 64))
	s.enter("until", "1h")
	s.click("#sure-yes")
	s.shows("#overrides b", "Blocked")
}

func TestRefundDialogObjectsToALongReasonBeforeItAsks(t *testing.T) {
	d := newDesk(t)
	d.spend("acme", 10)
	d.open(supportToken, "#params.org=acme")
	d.shows("#bars .name", "monthly")
	d.click("#bars button")
	d.set("refund-amount", "4")
	d.enter("refund-reason", strings.Repeat("é", 129))
	d.shows("#refund .error", "This reason is too long. Shorten it by 1 character, or give only the number of a ticket.")
	d.focuses("#refund-reason[aria-invalid]")

	d.set("refund-reason", strings.Repeat("x", 258))
	d.click("#refund-reset")
	d.shows("#refund .error, #sure-question", "This reason is too long. Shorten it by 2 characters, or give only the number of a ticket.")

	d.enter("refund-reason", strings.Repeat("é", 128))
	d.shows("#saved", "The use in monthly for org=acme went from 10 to 6.")
}
