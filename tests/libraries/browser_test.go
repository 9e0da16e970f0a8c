package libraries

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"weir/tests/kit/effort"
)

// chromium starts the headless browser that all tests share, because a start takes seconds of CPU time.
var chromium = sync.OnceValues(func() (context.Context, error) {
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.DisableGPU,
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true),
		// Each window would render its address bar in further processes.
		chromedp.Flag("disable-features", "Translate,BlinkGenPropertyTrees,SpareRendererForSitePerProcess,"+
			"InitialWebUI,PreloadTopChromeWebUI,WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIReloadButton"),
		chromedp.Flag("ignore-certificate-errors", true)) // it does not know the authority of the tests
	if os.Getuid() == 0 {
		options = append(options, chromedp.NoSandbox) // root cannot use it
	}
	allocator, release := chromedp.NewExecAllocator(context.Background(), options...)
	ctx, _ := chromedp.NewContext(allocator)
	closeChromium = func() {
		chromedp.Cancel(ctx) // if that fails, release kills it
		release()
	}
	return ctx, chromedp.Do(ctx)
})

// browser is a window of Chromium with one page, and with its own storage.
type browser struct {
	t   *testing.T
	ctx context.Context

	mu     sync.Mutex
	errors []string // from its console
}

func newBrowser(t *testing.T) *browser {
	t.Helper()
	shared, err := chromium()
	if err != nil {
		t.Fatal(err)
	}
	ctx, _ := chromedp.NewContext(shared, chromedp.WithNewBrowserContext())
	b := &browser{t: t, ctx: ctx}
	messages := chromedp.Console(ctx)
	var reading sync.WaitGroup
	reading.Go(func() {
		for m, err := range messages {
			if err != nil {
				return
			}
			if m.Type == chromedp.ConsoleError || m.Type == chromedp.ConsoleWarning || m.IsException() {
				b.mu.Lock()
				b.errors = append(b.errors, m.String())
				b.mu.Unlock()
			}
		}
	})
	t.Cleanup(func() {
		// The library waits only briefly for a busy browser, which closes the window all the same.
		if err := chromedp.Cancel(ctx); err != nil && !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("closing the window: %v", err)
		}
		reading.Wait()
	})
	// The page has the focus, whatever other tests do in their windows.
	if _, err := chromedp.Call(ctx, emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true}); err != nil {
		t.Fatal(err)
	}
	// The page gives up a call after a few seconds, and then hides its forms. On a slow machine, the keys of a test would go nowhere.
	patient := page.AddScriptToEvaluateOnNewDocumentParams{Source: "AbortSignal.timeout = () => new AbortController().signal"}
	if _, err := chromedp.Call(ctx, page.AddScriptToEvaluateOnNewDocument, patient); err != nil {
		t.Fatal(err)
	}
	return b
}

// do runs actions, each of which must succeed within the timeout.
func (b *browser) do(actions ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, effort.Patience())
	defer cancel()
	if err := chromedp.Do(ctx, actions...); err != nil {
		b.t.Fatal(err)
	}
}

// seen evaluates an expression in the page.
func seen[T any](b *browser, expression string) T {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, effort.Patience())
	defer cancel()
	v, err := chromedp.Run(ctx, chromedp.Evaluate[T](expression))
	if err != nil {
		b.t.Fatalf("%s: %v", expression, err)
	}
	return v
}

// text returns the text of an element, visible or not.
func (b *browser) text(selector string) string {
	b.t.Helper()
	return seen[string](b, fmt.Sprintf("document.querySelector(%q).textContent", selector))
}

// table returns the rows of a part of a table, one on each line, with bars between the cells and
// no commas in numbers.
func (b *browser) table(selector string) string {
	b.t.Helper()
	return seen[string](b, fmt.Sprintf(`[...document.querySelector(%q).rows]
		.map((row) => [...row.cells].map((cell) => cell.textContent.replaceAll(",", "")).join("|")).join("\n")`, selector))
}

// soon waits until the page shows the wanted text. It triggers an update of the page, as a tab
// that comes to the front does. Each update costs CPU time, so the pauses between them grow.
func soon(b *browser, what string, get func(string) string, selector, want string) {
	b.t.Helper()
	last := get(selector)
	pause := 50 * time.Millisecond
	for deadline := time.Now().Add(effort.Patience()); last != want; last = get(selector) {
		if time.Now().After(deadline) {
			whole := seen[string](b, "document.body.innerText")
			b.t.Fatalf("never: %s: the page shows\n%s\nwant\n%s\nThe whole page:\n%.4000s", what, last, want, whole)
		}
		seen[bool](b, `(document.querySelector("#main")?.hidden ?? true) || document.dispatchEvent(new Event("visibilitychange"))`)
		time.Sleep(pause)
		pause = min(2*pause, time.Second)
	}
}

// press types keys into the focused element.
func (b *browser) press(keys string) { b.t.Helper(); b.do(chromedp.KeyEvent(keys)) }

// tabTo presses Tab until the element with the id has the focus. Each element on the way must
// show its focus and have a name.
func (b *browser) tabTo(id string) {
	b.t.Helper()
	for range 100 {
		b.press(kb.Tab)
		at := seen[struct {
			ID, Name string
			Shows    bool
		}](b, `(() => {
			const at = document.activeElement;
			return {id: at.id, name: at.labels?.[0]?.textContent || at.textContent.trim(), shows: getComputedStyle(at).outlineStyle !== "none"};
		})()`)
		if at.Name == "" || !at.Shows {
			b.t.Errorf("on the way to %s: %+v", id, at)
		}
		if at.ID == id {
			return
		}
	}
	b.t.Fatalf("the focus does not come to %s", id)
}

// complaints returns the new errors of the console.
func (b *browser) complaints() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	errors := b.errors
	b.errors = nil
	return errors
}

// size resizes the window.
func (b *browser) size(width, height int64) {
	b.t.Helper()
	b.do(chromedp.EmulateViewport(width, height))
}

// scheme sets the preferred color scheme, light or dark.
func (b *browser) scheme(scheme string) {
	b.t.Helper()
	params := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{
		{Name: "prefers-color-scheme", Value: scheme}, {Name: "prefers-reduced-motion", Value: "reduce"},
	}}
	if _, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, params); err != nil {
		b.t.Fatal(err)
	}
}
