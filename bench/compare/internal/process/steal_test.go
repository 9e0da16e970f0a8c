package process

import (
	"errors"
	"testing"
)

func TestStealIsAShareOfAllTime(t *testing.T) {
	before, errBefore := parseTicks("cpu  1 1 1 1 1 1 1 1 0 0\ncpu0 1 1 1 1 1 1 1 1 0 0\n")
	after, errAfter := parseTicks("cpu  41 2 11 21 2 2 3 26 40 0\n") // user includes the guests' 40
	if err := errors.Join(errBefore, errAfter); err != nil {
		t.Fatal(err)
	}
	if got := after.StealSince(before); got != 0.25 {
		t.Errorf("got %v, want 0.25", got)
	}
}
