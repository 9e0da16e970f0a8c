package libraries

import (
	"testing"

	"github.com/chromedp/chromedp"

	"weir/tests/kit/nodetest"
)

func TestStatusPageShowsZones(t *testing.T) {
	needs(t, "chromium")
	t.Parallel()
	b, f := newBrowser(t), newFleet(t, 0)
	// It has no seeds, because a node that reaches none of its seeds soon reports a fault.
	one := nodetest.Run(t, nil, f.Net.Flags(1, append([]string{"--name", "one"}, f.Args...)...)...)
	one.AwaitReady()
	f.Show(1, one)
	b.do(chromedp.Navigate("http://" + f.Net.At(1, 8081) + "/"))
	soon(b, "all is well", b.text, "#verdict", "One member, and it is well.")
	const lastHead = "#members thead th:nth-last-child(1 of :not([hidden]))"
	same(t, "the last column without zones", b.text(lastHead), "Version")

	f.Start(2, "--name", "two", "--availability-zone", "a")
	soon(b, "a note names the member without a zone", b.text, "#cluster-notes",
		"The loss of a zone may lose counts, because the zone of one is unknown. Give every node an --availability-zone.")
	same(t, "the last column", b.text(lastHead), "Zone")
	same(t, "the zone of one", b.text("#members tbody tr:first-child td:last-child"), "–")
	same(t, "the zone of two", b.text("#members tbody tr:last-child td:last-child"), "a")
}
