package ask

import (
	"strings"
	"testing"
)

func TestStatusNamesThePrimary(t *testing.T) {
	const want = "\nThe primary is two, so it owns every partition\nReplication lag"
	if got := (&cluster{Primary: "two"}).describe(); !strings.Contains(got, want) {
		t.Errorf("got %q, want %q in it", got, want)
	}
}
