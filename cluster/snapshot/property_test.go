package snapshot_test

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"weir/cluster/snapshot"
	"weir/leaky"
)

// A loaded count never admits more than if it was never saved, and never refuses for
// more than a microsecond longer. This holds for any clocks.
func TestLoadIsNeverMorePermissive(t *testing.T) {
	path := filepath.Join(t.TempDir(), "words")
	rapid.Check(t, func(t *rapid.T) {
		kind := rapid.SampledFrom([]leaky.Kind{leaky.Bucket, leaky.Quota, leaky.Lockout}).Draw(t, "kind")
		limit := rapid.Int64Range(1, leaky.MaxCount).Draw(t, "limit")
		window := rapid.OneOf(
			rapid.Int64Range(int64(leaky.MinWindow), 2*int64(leaky.MinWindow)),
			rapid.Int64Range(int64(leaky.MinWindow), int64(leaky.MaxWindow)),
			rapid.Just(int64(leaky.MaxWindow)),
		).Draw(t, "window")
		rule, err := leaky.NewRule(kind, limit, time.Duration(window))
		if err != nil {
			t.Fatal(err)
		}
		instant := rapid.Int64Range(0, 2*t0)
		at := clock(instant.Draw(t, "deciding"), instant.Draw(t, "wall"))
		word := leaky.Word(0)
		for now := at.Deciding; ; {
			word, _ = rule.Take(word, now, rapid.Int64Range(1, limit).Draw(t, "cost"))
			if now = now - rapid.Int64Range(0, window/2).Draw(t, "earlier"); now < 0 || rapid.Bool().Draw(t, "enough") {
				break
			}
		}
		n, err := saveWords(path, origin, at, "", slices.Values([]snapshot.Entry{{Partition: 5, Fingerprint: 6, Word: word}}))
		if err != nil || n != 1 {
			t.Fatalf("saved %d: %v", n, err)
		}

		// Near the word's end, anywhere in the window, or before the save.
		passed := rapid.OneOf(
			rapid.Int64Range(0, 3000),
			rapid.Int64Range(0, window),
			rapid.Map(rapid.Int64Range(-3000, 3000), func(d int64) int64 { return int64(word) - at.Deciding + d }),
			rapid.Int64Range(-at.Wall, 0),
		).Draw(t, "passed")
		now := clock(instant.Draw(t, "deciding now"), max(0, at.Wall+passed))
		passed = max(0, now.Wall-at.Wall)
		if rapid.Bool().Draw(t, "same clock") {
			now.Deciding = at.Deciding + passed
		}
		back := leaky.Word(0)
		info, err := snapshot.Load(path, origin, now, func(e snapshot.Entry) { back = e.Word })
		if err != nil || int64(info.Passed) != passed {
			t.Fatalf("%v, passed %d, want %d", err, info.Passed, passed)
		}
		if lives := int64(word) > at.Deciding+passed; lives != (info.Words == 1) || lives == leaky.Expired(back, now.Deciding) {
			t.Fatalf("lives: %t, but %d words with %d at %d", lives, info.Words, back, now.Deciding)
		}
		if now.Deciding == at.Deciding+passed && back != 0 && back != word {
			t.Fatalf("%d came back as %d, though the clock has not changed", word, back)
		}

		for range 4 {
			later := rapid.OneOf(rapid.Int64Range(0, 3000), rapid.Int64Range(0, window)).Draw(t, "later")
			cost := rapid.Int64Range(0, limit).Draw(t, "asked")
			want := rule.Peek(word, at.Deciding+passed+later, cost)
			got := rule.Peek(back, now.Deciding+later, cost)
			if got.Allowed && !want.Allowed || got.Remaining > want.Remaining ||
				got.ResetAfter < want.ResetAfter || got.ResetAfter > want.ResetAfter+time.Microsecond ||
				!got.Allowed && got.RetryAfter < want.RetryAfter {
				t.Fatalf("%s: %+v, but %+v for a bucket that was never saved", kind, got, want)
			}
		}
	})
}
