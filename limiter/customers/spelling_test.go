package customers

import (
	"net/url"
	"testing"
)

func TestFoldIgnoresCaseAndAccents(t *testing.T) {
	for text, want := range map[string]string{
		"Acme-1": "acme-1", "ΟΔΟΣ": "οδοσ", "οδός": "οδοσ", "Caf\u00e9": "cafe", "Cafe\u0301": "cafe", "İzmir": "izmir", "कुल": "कुल",
	} {
		if got := fold(text); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func TestEscapeLeavesLettersAndCanBeUndone(t *testing.T) {
	for text, want := range map[string]string{
		"ООО Ромашка": "ООО%20Ромашка", "a+b&c=100%;": "a%2Bb%26c%3D100%25%3B", "a\xffb\u202e\ufffd": "a%FFb%E2%80%AE%EF%BF%BD",
	} {
		got := escape(text)
		if again, _ := url.QueryUnescape(got); got != want || again != text {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}
