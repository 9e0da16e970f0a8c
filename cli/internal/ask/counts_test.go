package ask

import (
	"testing"

	"weir/httpfront/adminapi"
)

func TestPurgeSaysWhyAllNamesStay(t *testing.T) {
	answer := purged{adminapi.Purged{Counters: new(3), NamesKept: "a restore is running"}}
	const want = "Counts dropped: 3, and any estimates of a day or more\nAll names stay: a restore is running\n"
	if got := answer.describe(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
