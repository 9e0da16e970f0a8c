package libraries

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

// These expressions find the dialog of the search, enter a word there, and list the links that it has found.
const (
	searchDialog = `[...document.body.children].find((node) => node.shadowRoot?.querySelector("input"))?.shadowRoot`
	search       = `Object.assign(` + searchDialog + `.querySelector("input"), {value: %q}).dispatchEvent(new Event("input"))`
	results      = `[...` + searchDialog + `.querySelectorAll("a")].map((link) => link.href)`
)

// splitNames finds names of metrics and alerts that are split over two lines.
const splitNames = `(() => {
	const bad = [];
	const texts = document.createTreeWalker(document.querySelector("article"), NodeFilter.SHOW_TEXT);
	while (texts.nextNode()) {
		for (const name of texts.currentNode.data.matchAll(/weir_\w+|Weir[A-Z]\w+/g)) {
			const range = new Range();
			range.setStart(texts.currentNode, name.index);
			range.setEnd(texts.currentNode, name.index + name[0].length);
			if (range.getClientRects().length > 1) bad.push(name[0]);
		}
	}
	return bad.join(" ");
})()`

func TestSite(t *testing.T) {
	effort.Gate(t)
	t.Parallel()
	needs(t, "chromium", "python3", "npm")
	if out, err := exec.CommandContext(t.Context(), "../../scripts/site").CombinedOutput(); err != nil {
		t.Fatalf("scripts/site: %v\n%s", err, out)
	}
	site, err := filepath.Abs("../../bin/site")
	if err != nil {
		t.Fatal(err)
	}
	open := func(t *testing.T) *browser {
		b := newBrowser(t)
		b.size(1280, 800)
		b.do(chromedp.Navigate("file://" + site + "/docs/metrics.html"))
		return b
	}

	t.Run("the search finds each alert, and the allowlist", func(t *testing.T) {
		b := open(t)
		eventually(t, "the search is ready", func() bool { return seen[bool](b, searchDialog+" !== undefined") })
		seen[bool](b, `document.querySelector(".md-search__button").click() ?? true`)
		places := map[string]string{"allowlist": "docs/glossary.html#limits"}
		for _, match := range regexp.MustCompile(`alert: (\w+)`).FindAllStringSubmatch(nodetest.ReadFile(t, docs+"alerts.yaml"), -1) {
			places[match[1]] = "docs/alerts.yaml.html#" + strings.ToLower(match[1])
		}
		for word, place := range places {
			seen[bool](b, fmt.Sprintf(search, word))
			link := fmt.Sprintf("file://%s/%s", site, strings.Replace(place, "#", "?h="+word+"#", 1))
			eventually(t, "the search leads to "+link, func() bool { return slices.Contains(seen[[]string](b, results), link) })
		}
	})

	t.Run("breaks no name of a metric", func(t *testing.T) {
		b := open(t)
		for _, width := range []int64{1280, 800} {
			b.size(width, 800)
			same(t, fmt.Sprint("split names at a width of ", width), seen[string](b, splitNames), "")
		}
	})

	t.Run("follows the reader's mode", func(t *testing.T) {
		b := open(t)
		for _, mode := range [][2]string{{"dark", "slate"}, {"light", "default"}} {
			b.scheme(mode[0])
			eventually(t, "the page is "+mode[0], func() bool { return seen[string](b, "document.body.dataset.mdColorScheme") == mode[1] })
		}
	})
}
