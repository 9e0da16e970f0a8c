package cli

import (
	"regexp"
	"strings"
	"testing"
)

func TestHelpHasExamplesThenFlagsThenNotes(t *testing.T) {
	t.Parallel()
	order := regexp.MustCompile(`(?s)\nExamples?:\n\n    # .*\nFlags:\n.*\n\nNotes:\n\n\S`)
	for _, leaf := range leaves(t) {
		_, notes, hasNotes := strings.Cut(leaf.Detail, notesHeading)
		if !hasNotes {
			continue
		}
		_, help, _ := command(append(strings.Fields(leaf.Path()), "--help")...)
		_, printed, _ := strings.Cut(help, notesHeading)
		if !order.MatchString(help) {
			t.Errorf("the help of %s is out of order:\n%s", leaf.Path(), help)
		}
		if strings.Join(strings.Fields(printed), " ") != strings.Join(strings.Fields(notes), " ") {
			t.Errorf("the help of %s does not end with its notes:\n%s", leaf.Path(), help)
		}
	}
}
