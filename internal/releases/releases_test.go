package releases

import (
	"fmt"
	"strings"
	"testing"
)

func TestListHasEveryReleaseInOrder(t *testing.T) {
	for i, commit := range Commits {
		if line := fmt.Sprintf("\n0.%d %.7s\n", i+1, commit); !strings.Contains(list, line) {
			t.Errorf("releases.txt lacks the line %q", line)
		}
	}
	if rows := strings.Count(list, "\n") - 1; rows != len(Commits) {
		t.Errorf("%d of %d lines are releases", len(Commits), rows)
	}
}
