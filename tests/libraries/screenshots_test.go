//go:build screenshots

package libraries

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"weir/httpfront/activity"
	"weir/node/daemon"

	"github.com/chromedp/chromedp"
)

// scripts/screenshots runs this test. It takes all pictures of the manual.
func TestScreenshots(t *testing.T) {
	if *pictures == "" {
		t.Skip("needs -pictures")
	}
	b := newBrowser(t)
	s := b.scene(t, 3, func(c *daemon.Config) {
		c.ForwardTimeout = 0 // the default
		c.ShowAccounts = true
		c.FailAfter = 5 * time.Second
		c.Snapshot = filepath.Join(t.TempDir(), "state")
	})
	spend := func(org string, cost int) {
		s.post(1, 8080, "/v1/decide", fmt.Sprintf(`{"route":"POST /chat","params":{"org":%q},"cost":%d,"caller":{"account":"1001"}}`, org, cost))
	}
	s.post(1, 8081, "/v1/overrides?by=billing", `{"params":{"org":"acme"},"name":"contract","flags":["PRO"],"reason":"order 17"}`)
	for org, cost := range map[string]int{"acme": 50_000, "globex": 4600, "initech": 900} {
		spend(org, cost)
	}
	spend("acme", 1)
	time.Sleep(time.Minute) // until all members were asked equally

	b.do(chromedp.Reload())
	b.shows("#verdict", "All 3 members are well.")
	b.shows("#quota-list tbody th", "org=acme", "org=globex", "org=initech")
	b.picture("status-page", "#decisions")

	b.enter("search", "org=acme")
	b.shows("#bars li:first-child .count", "50,000 of 50,000 (100 %)")
	b.tabTo("amount")
	b.press("10,000\t\t\tticket 4711")
	b.picture("status-page-customer", "#changed-by")

	b.click("#back")
	s.Hide(3)
	if err := s.nodes.Nodes[2].Kill(); err != nil {
		t.Fatal(err)
	}
	b.shows("#verdict li:first-child", "weir-3 does not answer, so its replicas decide. Restart it or replace it.")
	time.Sleep(2 * activity.Step) // until the charts show the present
	b.picture("status-page-node-down", "#cluster")
}
