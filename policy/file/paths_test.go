package file

import (
	"strings"
	"testing"
)

func TestErrorNamesTheOddCharacterOfAParameter(t *testing.T) {
	for segment, want := range map[string]string{
		"{user-id}":      `has "-" in the name of the parameter "{user-id}"; use letters, digits and _. Any other name matches the same requests`,
		"{book.id}:move": `has "." in the name`,
		"{größe}":        `has "ö" in the name`,
		"{proxy+}":       "has the malformed segment",
		"{rest...}/b":    "has the malformed segment",
		"{from}-{to}":    "has the malformed segment",
	} {
		_, _, err := Parse("p.yaml", []byte("version: 1\nroutes: {'GET /a/"+segment+"': []}"))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", segment, err, want)
		}
	}
}
