package weir

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"
)

// serveReleases starts a node that gives each take a slot for 30 s, and each release the next of the answers, or else the last one.
// The function that it returns waits for all calls, and lists when the releases have arrived.
func serveReleases(w *world, answers ...string) (releases func() []string) {
	var mu sync.Mutex
	var list []string
	began := time.Now()
	w.serve("a", answerEach(func(text string) string {
		if decode[Request](w.t, []byte(text)).Action != Release {
			return heldJSON
		}
		mu.Lock()
		defer mu.Unlock()
		list = append(list, time.Since(began).String())
		return answers[min(len(list), len(answers))-1]
	}))
	return func() []string {
		time.Sleep(time.Minute)
		mu.Lock()
		defer mu.Unlock()
		return list
	}
}

const degradedJSON = `{"allowed":true,"degraded":true,"buckets":[]}`

func permitOf(t *testing.T, c *Client) *Permit {
	p, err := c.Acquire(t.Context(), Request{Path: "/a"})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestReleaseIsRepeatedUntilAHolderAnswersIt(t *testing.T) {
	for name, c := range map[string]struct {
		answers []string
		want    string
	}{
		"answered":       {[]string{anyJSON}, "0s"},
		"degraded twice": {[]string{degradedJSON, degradedJSON, anyJSON}, "0s 1s 3s"},
		"failed once":    {[]string{"", "", anyJSON}, "0s 0s 1s"},
		"never answered": {[]string{degradedJSON}, "0s 1s 3s 7s 11s 15s 19s 23s 27s"},
	} {
		simulate(t, func(t *testing.T, w *world) {
			releases := serveReleases(w, c.answers...)
			p := permitOf(t, w.client(Config{}, "a"))
			same(t, "time to finish", elapsed(func() { p.Finish(0) }), 0)
			same(t, name, strings.Join(releases(), " "), c.want)
		})
	}
}

func TestCloseEndsRepeatedReleases(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		releases, c := serveReleases(w, degradedJSON), w.client(Config{}, "a")
		before, after := permitOf(t, c), permitOf(t, c)
		before.Finish(0)
		time.Sleep(2 * time.Second)
		c.Close()
		after.Finish(0)
		same(t, "releases", strings.Join(releases(), " "), "0s 1s 2s")
	})
}

func TestClientRepeatsAThousandReleasesAtATime(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		releases, c := serveReleases(w, degradedJSON), w.client(Config{}, "a")
		for range 1005 {
			permitOf(t, c).Finish(0)
		}
		same(t, "releases", len(releases()), 1005+8*1000)
		permitOf(t, c).Finish(0)
		same(t, "releases with a later one", len(releases()), 1006+8*1001)
	})
}

func TestOnlyTheFirstTryOfAReleaseCountsAsUnanswered(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		releases := serveReleases(w, "")
		permitOf(t, w.client(Config{}, "a")).Finish(0)
		same(t, "tries, each with two calls", len(releases()), 18)
		same(t, "unanswered requests", w.away.Load(), 1)
	})
}

func TestTriesOfACallHaveOneID(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		ids := map[string]int{}
		var calls []string
		w.serve("a", func(rw http.ResponseWriter, r *http.Request) {
			id := r.Header.Get("Weir-Call")
			if ids[id] == 0 {
				ids[id] = len(ids) + 1
			}
			calls = append(calls, fmt.Sprintf("%d retry=%s renews=%s", ids[id], r.Header.Get("Weir-Retry"), r.Header.Get("Weir-Renews")))
			if len(calls) == 1 {
				panic(http.ErrAbortHandler)
			}
			fmt.Fprint(rw, anyJSON)
		})
		c := w.client(Config{}, "a")
		permitOf(t, c)
		c.Decide(t.Context(), Request{})
		same(t, "calls", strings.Join(calls, ", "), "1 retry= renews=true, 1 retry=true renews=true, 2 retry= renews=")
	})
}
