//go:build system && screenshots

package system

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"weir/httpfront/activity"
	"weir/internal/program"

	"github.com/chromedp/chromedp"
)

var pictures = flag.String("pictures", "", "folder for the screenshots of the status page")

// scripts/screenshots runs this test. It takes all pictures of the manual.
func TestScreenshots(t *testing.T) {
	if *pictures == "" {
		t.Skip("needs -pictures")
	}
	b := newBrowser(t)
	s := b.scene(t, 3, func(c *program.Config) {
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
	s.hide(3)
	if err := s.nodes.Nodes[2].Kill(); err != nil {
		t.Fatal(err)
	}
	b.shows("#verdict li:first-child", "weir-3 does not answer, so its replicas decide. Restart it or replace it.")
	time.Sleep(2 * activity.Step) // until the charts show the present
	b.picture("status-page-node-down", "#cluster")
}

// picture saves a screenshot of the page, from its top to the end of an element.
func (b *browser) picture(name, last string) {
	b.t.Helper()
	seen[bool](b, "document.activeElement.blur(), scrollTo(0, 0), true")
	b.size(1280, 900)
	bottom := seen[float64](b, fmt.Sprintf("document.querySelector(%q).getBoundingClientRect().bottom", last))
	b.size(1280, int64(bottom)+24)
	data, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
	if err != nil {
		b.t.Fatal(err)
	}
	shown, err := png.Decode(bytes.NewReader(data))
	if err != nil {
		b.t.Fatal(err)
	}
	var small bytes.Buffer
	if err := (&png.Encoder{CompressionLevel: png.BestCompression}).Encode(&small, fewColors(shown)); err != nil {
		b.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(*pictures, name+".png"), small.Bytes(), 0o644); err != nil {
		b.t.Fatal(err)
	}
}

// fewColors reduces a picture to its 256 most frequent colors, which makes the file two thirds
// smaller.
func fewColors(picture image.Image) image.Image {
	often := map[color.Color]int{}
	bounds := picture.Bounds()
	for y := range bounds.Dy() {
		for x := range bounds.Dx() {
			often[picture.At(x, y)]++
		}
	}
	colors := slices.SortedFunc(maps.Keys(often), func(a, b color.Color) int { return cmp.Compare(often[b], often[a]) })
	few := image.NewPaletted(bounds, colors[:min(256, len(colors))])
	nearest := map[color.Color]uint8{}
	for _, c := range colors {
		nearest[c] = uint8(few.Palette.Index(c))
	}
	for y := range bounds.Dy() {
		for x := range bounds.Dx() {
			few.SetColorIndex(x, y, nearest[picture.At(x, y)])
		}
	}
	return few
}
