package replay

import (
	"strings"
	"testing"
)

func TestLinesMayEndWithCR(t *testing.T) {
	opts := oneBucket(t, "limit: 1, window: 10s")
	log := lines("::1", "/", 0, 9, 10)
	want := replay(t, opts, log).String()
	withCR := strings.ReplaceAll(log, "\n", "\r")
	for _, log := range []string{withCR, withCR + "\n", zip(withCR)} {
		same(t, replay(t, opts, log), want)
	}
}
