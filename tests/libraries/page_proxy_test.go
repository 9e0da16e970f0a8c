package libraries

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/apikey"
	"weir/tests/kit/nodetest"

	"github.com/chromedp/chromedp"
)

// Support has only the key of a customer of weir proxy, and a browser without crypto.subtle, as over plain HTTP.
func TestSupportServesACustomerOfTheProxyByItsKey(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	const key = "0123456789abcdef0123456789abcdef" // it looks like a hash
	const rules = `version: 1
buckets: {calls: {limit: 3, rolling: 1d, key: [params.key]}}
routes: {"*": [calls]}`
	files, net := nodetest.NewCredentials(t), nodetest.NewLoopback(t)
	files.Write("limits.yaml", []byte(rules))
	app := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer app.Close()
	state := t.TempDir()
	proxy := nodetest.Run(t, nil, "proxy", "--policy", files.Path("limits.yaml"), "--to", app.URL, "--trusted-hops", "0",
		"--header", "key=Authorization", "--listen", net.At(1, 8000), "--admin", net.At(1, 8081),
		"--snapshot", filepath.Join(state, "state"))
	proxy.AwaitReady()
	customer := newFleet(t, 0)
	customer.Token = key
	call := func(times int) (statuses string) {
		for range times {
			status, _ := nodetest.ReadAnswer(customer.Send("GET", net.At(1, 8000)+"/", nil))
			statuses += fmt.Sprint(" ", status)
		}
		return statuses
	}
	same(t, "calls", call(4), " 200 200 200 429")

	b := newBrowser(t)
	b.size(1040, 900)
	b.do(chromedp.Navigate("http://" + net.At(1, 8081) + "/"))
	seen[bool](b, `delete Crypto.prototype.subtle`)
	b.recordURLs()
	b.shows("#find label", "Find a customer, also by its API key")
	b.legible("it offers the search for a key")
	b.enter("search", "not just one key")
	b.shows("#found a, #found-note", `This is no API key: give one key, alone or after its scheme, in ASCII and without "," or ";".`)
	b.enter("search", "unused") // the proxy has no other kind of customer
	b.shows("#reason, #doubts p", "key="+apikey.Hash("unused")+unknown)
	b.enter("search", "account=1001")
	b.shows("#customer-title", "key="+apikey.Hash("account=1001"))

	name := "key=" + apikey.Hash(key)
	b.enter("search", "Weir-Key: "+apikey.Hash(key))
	b.shows("#customer-title", name)
	b.click("#back")
	b.shows("#customer-title", "")
	b.enter("search", apikey.Hash(key)) // a refusal has this hash
	b.shows("#customer-title", name)
	b.click("#back")
	b.shows("#customer-title", "")
	b.enter("search", key)
	b.shows("#found-note, #found li > *", "Which one do you mean?", name, "if this is an API key", "key="+key, "if this is the hash of a key")
	b.focuses("#found li:first-child a")
	b.press("\r")
	b.shows("#customer-title, #bars .count", name, "3 of 3 per day (100 %)")

	b.click("#bars button")
	b.set("refund-amount", "500")
	b.enter("refund-reason", "outage")
	b.agrees("Refund all 3 used in calls for " + name + "?")
	b.shows("#saved, #history tbody td:nth-child(3)", "The use in calls for "+name+" went from 3 to 0.", "refund calls")
	same(t, "calls after the refund", call(1), " 200")
	b.set("kind", "block")
	b.enter("until", "1h")
	b.click("#sure-yes")
	b.shows("#overrides b", "Blocked")
	same(t, "calls during the block", call(1), " 429")
	b.click("#overrides button")
	b.click("#sure-yes")
	b.shows("#no-overrides", "None.")
	same(t, "calls after the block", call(1), " 200")

	kept := seen[string](b, `JSON.stringify([urls, navigation.entries().map((entry) => entry.url), history.state,
		sessionStorage, localStorage, document.cookie, document.documentElement.outerHTML,
		[...document.querySelectorAll("input")].map((input) => input.value)])`)
	kept += proxy.Stdout.String() + proxy.Stderr.String()
	paths, _ := filepath.Glob(filepath.Join(state, "*"))
	for _, path := range paths {
		data, _ := os.ReadFile(path) // the node may just be replacing it
		kept += string(data)
	}
	same(t, "the key is kept", fmt.Sprint(strings.Contains(kept, key)), "false")
}
