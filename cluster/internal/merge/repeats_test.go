package merge

import (
	"maps"
	"testing"

	"pgregory.net/rapid"
)

func TestRefundsSurviveWithoutRepeatedInstants(t *testing.T) {
	for forksBefore := range 4 {
		now := t0
		ours := open(&now).set(2, month).set(3, month).set(4, month).set(5, month)
		var theirs *tableCopy
		for i := range 4 {
			if i == forksBefore {
				theirs = ours.clone()
			}
			ours.fork()
		}
		inMemory := ours.Clone()
		ours.DropRepeats(now)
		if ours.Words() != 7 || inMemory.Words() != 16 {
			t.Errorf("%d of %d words are left, want 7 of 16", ours.Words(), inMemory.Words())
		}
		ours.RestoreRepeats(now)
		ours.set(5, month-2*hour)
		theirs.set(5, month+hour)
		ours.set(2, month-hour).merge(theirs.set(3, month-hour).set(4, month+hour))
		for fingerprint, want := range map[uint64]int64{2: -hour, 3: -hour, 4: hour, 5: -hour} {
			if got := int64(ours.table.Get(fingerprint)) - month; got != want {
				t.Errorf("a copy from after %d forks: word %d has moved by %d, want %d", forksBefore, fingerprint, got, want)
			}
		}
	}
}

func TestStoredPartsKeepTheirInstants(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		now := t0
		r := open(&now)
		changes := rapid.MapOf(rapid.Uint64Range(2, 9), rapid.SampledFrom([]int64{0, month, month + hour}))
		for range 5 {
			for fingerprint, instant := range changes.Draw(t, "changes") {
				r.set(fingerprint, instant)
			}
			r.fork()
		}
		stored := r.Clone()
		stored.DropRepeats(now)
		loaded, err := Decode(stored.Append(nil, now), now)
		if err != nil {
			t.Fatal(err)
		}
		loaded.RestoreRepeats(now)
		for i, p := range r.Parts {
			if got, want := instants(loaded.Parts[i]), instants(p); !maps.Equal(got, want) {
				t.Fatalf("part %d has %v, want %v", i, got, want)
			}
		}
	})
}
