package cli

import (
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"
)

func TestLogFlagsChooseFormatAndLevel(t *testing.T) {
	for format, want := range map[string]string{"json": `"level":"ERROR","msg":"down"}`, "text": "level=ERROR msg=down"} {
		var out strings.Builder
		log := newLogger(&out, format, slog.LevelError)
		log.Warn("left out")
		log.Error("down")
		if got := out.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, want) {
			t.Errorf("--log-format %s: %s", format, got)
		}
	}
}

func TestLogsEscapeControlCharacters(t *testing.T) {
	for _, format := range []string{"json", "text"} {
		var out strings.Builder
		newLogger(&out, format, slog.LevelInfo).Info("blocked", "reason", "a\u202eb\u009b")
		if got := out.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, `"a\u202eb\u009b"`) {
			t.Errorf("--log-format %s: %q", format, got)
		}
	}
}

func TestListsMayHaveSpacesAroundCommas(t *testing.T) {
	t.Setenv("WEIR_ADMIN_HOST", "a.example , b.example")
	command, _, err := parseFlags([]string{"serve", "--join", "one:7946, two:7946"}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	f := command.(*serveFlags)
	same(t, "lists", fmt.Sprintf("%q %q", f.Join, f.AdminHost), `["one:7946" "two:7946"] ["a.example" "b.example"]`)
}
