package replay

import (
	"fmt"
	"io"
	"strings"
	"testing"
)

// gigabyte repeats a text, and counts the bytes that were read.
type gigabyte struct {
	text string
	read int
}

func (g *gigabyte) Read(p []byte) (int, error) {
	if g.read >= 1<<30 {
		return 0, io.EOF
	}
	n := copy(p, g.text[g.read%len(g.text):])
	g.read += n
	return n, nil
}

func TestGivesUpOnALogWithoutRequests(t *testing.T) {
	const want = "log has no request in its first 1,000,000 lines or 64 MiB; if requests follow, remove what comes before them"
	for name, c := range map[string]struct {
		text string
		mib  int // that are read
	}{
		"empty lines": {strings.Repeat("\n", 4096), 0},
		"long lines":  {strings.Repeat("x", 2*maxLine) + "\n", 64},
		"one line":    {strings.Repeat("\x00", 4096), 64},
		"gzip":        {zip(strings.Repeat("x", 1<<20)), 0},
	} {
		log := &gigabyte{text: c.text}
		_, err := Run([]Log{{"log", log}}, oneBucket(t, "limit: 1, window: 1m"))
		first, _, _ := strings.Cut(fmt.Sprint(err), "\n")
		same(t, fmt.Sprint(name, log.read>>20, first), fmt.Sprint(name, c.mib, want))
	}
}

func TestReadsOnAfterTheFirstRequest(t *testing.T) {
	line, blank := lines("::1", "/", 0), strings.Repeat("\n", maxLinesBefore-1)
	long := io.LimitReader(&gigabyte{text: strings.Repeat("x", 4096)}, maxBytesBefore+2*maxLine)
	log := io.MultiReader(strings.NewReader(blank+line+blank), long, strings.NewReader("\n"+line))
	r, err := Run([]Log{{"log", log}}, oneBucket(t, "limit: 1, window: 1m"))
	if err != nil {
		t.Fatal(err)
	}
	same(t, fmt.Sprint(r.Requests, r.Skipped), "2 1")
}
