package textfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	read := func(text string) ([]byte, error) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return Read(path)
	}
	full := strings.Repeat("x", maxSize)
	for text, want := range map[string]string{
		"":                    "",
		"\ufeff":              "",
		"# caf\xe9":           "# caf\xe9",
		"\ufeffa\r\n\ufeffb":  "a\nb",
		"# a\rb\r\r\ufeffc\r": "# a\nb\n\nc\n",
		"\xff\xfea\x00\n\x00": "a\n",
		"\xfe\xff\x00a\x00\n": "a\n",
		full:                  full,
	} {
		if got, err := read(text); err != nil || got == nil || string(got) != want {
			t.Errorf("%.20q: got %.20q, %v; want %.20q", text, got, err, want)
		}
	}
	if _, err := read(full + "x"); err == nil || err.Error() != "read "+path+": the file is too large; at most 4 MiB" {
		t.Errorf("one byte too many: %v", err)
	}
}
