package libraries

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestViewOfACustomerReturnsWithItsNode(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	s := newShop(t)
	s.spend("acme", 10)
	s.open("#params.org=acme")
	s.shows("#history-note", "No changes.")
	seen[bool](s.browser, `performance.now = () => 0, // so that no interval passes
		window.original = fetch, fetch = (url, options) => (url.startsWith(down) ? Promise.reject(new TypeError()) : original(url, options)),
		window.down = "nothing", true`)
	for _, row := range []struct{ down, selector, meanwhile, afterwards string }{
		{"v1/", "#reason.broken", "No answer: this node does not respond.", ""},
		{"v1/history", "#history-note", "No history: this node does not respond.", "No changes."},
	} {
		seen[bool](s.browser, fmt.Sprintf(`down = %q, document.querySelector("#customer-refresh").click(), true`, row.down))
		s.shows(row.selector, row.meanwhile)
		seen[bool](s.browser, `down = "nothing", true`)
		s.shows(row.selector, row.afterwards)
	}
}

func TestViewOfACustomerSaysThatAStartMayHaveLostRefusals(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	s := newShop(t)
	s.nodes.Clock.Advance(20 * time.Minute)
	s.nodes.Add()
	s.open("#params.org=acme")
	s.shows("#forgotten", "A node has started at N. Nodes keep refusals only in memory, so earlier ones may be missing.")
	same(t, "the time of the start", fmt.Sprint(strings.Contains(s.text("#forgotten"), "00:20")), "true")
	s.nodes.Clock.Advance(10 * time.Minute)
	s.shows("#forgotten", "")
}
