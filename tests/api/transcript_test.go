package api

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/internal/yamljson"
	"weir/node/daemon"
	"weir/policy/file"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// A transcript is a conversation with three nodes, whose clock stands at 2026-01-01T00:00:00Z, a Thursday.
// Each call goes to the next node. Requests are YAML mappings without their braces.
//
//	| TEXT            a line of the next policy
//	load [EXAMPLE]    reload with these lines, or with a file of examples/
//	wait DURATION     advance the clock
//	let NAME TEXT     define $NAME; $hold and $at come from the latest answer that had them
//	ask [N] REQUEST   post to /v1/decide, or with checks to /v1/check; N times in an array
//	show [N] REQUEST  the same, and expect headers and body, too
//
// The indented lines after a request are its last answer, with remaining/limit of each bucket.
func TestTranscripts(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	files, _ := filepath.Glob("testdata/transcripts/*.txt")
	if len(files) == 0 {
		t.Fatal("no transcripts")
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			s := &conversation{t: t, file: filepath.Join(t.TempDir(), "policy.yaml"), vars: map[string]string{}}
			putFile(t, s.file, soldLimits)
			s.Cluster = nodetest.Start(t, 3, nodetest.ParsePolicy(t, soldLimits), testclock.New(), exact, func(c *daemon.Config) { c.PolicyFile = s.file })
			s.play(file)
		})
	}
}

type conversation struct {
	*nodetest.Cluster
	t            *testing.T
	file, policy string
	vars         map[string]string
}

func (s *conversation) play(file string) {
	var actual strings.Builder
	lines := slices.Collect(strings.Lines(nodetest.ReadFile(s.t, file)))
	for i := 0; i < len(lines); {
		line, where, got, want := lines[i], fmt.Sprintf("%s:%d", file, i+1), "", ""
		for i++; i < len(lines) && strings.HasPrefix(lines[i], "  "); i++ {
			want += lines[i]
		}
		for _, answer := range s.run(strings.TrimSpace(line)) {
			got += "  " + answer + "\n"
		}
		if actual.WriteString(line + got); !*rewrite {
			same(s.t, where, got, want)
		}
	}
	if *rewrite {
		putFile(s.t, file, actual.String())
	}
}

func (s *conversation) run(line string) (answer []string) {
	command, rest, _ := strings.Cut(os.Expand(line, func(name string) string { return s.vars[name] }), " ")
	switch command {
	case "", "#":
	case "|":
		s.policy += rest + "\n"
	case "load":
		s.load(rest)
	case "wait":
		d, err := time.ParseDuration(rest)
		if err != nil {
			s.t.Fatal(err)
		}
		s.Clock.Advance(d)
	case "let":
		name, text, _ := strings.Cut(rest, " ")
		s.vars[name] = text
	case "ask", "show":
		return s.ask(rest, command == "show")
	default:
		s.t.Fatalf("unknown command: %s", line)
	}
	return nil
}

func (s *conversation) load(example string) {
	text := "version: 1\n" + s.policy
	if s.policy = ""; example != "" {
		text = nodetest.ReadFile(s.t, "../../examples/"+example)
	}
	putFile(s.t, s.file, text)
	for _, n := range s.Nodes {
		warnings, err := n.ReloadPolicy()
		warnings = slices.DeleteFunc(warnings, func(w file.Problem) bool { return w.File == "" }) // about the change of policy
		if err != nil || example != "" && len(warnings) > 0 {
			s.t.Errorf("load %s: %v %v", example, err, warnings)
		}
	}
}

// reply is an answer of /v1/decide or /v1/check.
type reply struct {
	Warning string `json:"warning"`
	nodetest.Decision
	Body json.RawMessage `json:"body"`
}

func (s *conversation) ask(request string, whole bool) []string {
	first, rest, _ := strings.Cut(request, " ")
	times, err := strconv.Atoi(first)
	if err == nil {
		request = rest
	}
	data, err := yamljson.Convert([]byte("{" + request + "}"))
	if err != nil {
		s.t.Fatalf("%s: %v", request, err)
	}
	path, body := "/v1/decide", string(data)
	if strings.Contains(body, `"checks":`) {
		path = "/v1/check"
	}
	if times > 0 {
		body = nodetest.Array(times, body)
	}
	status, text := s.Post(path, "application/json", body)
	if status != http.StatusOK {
		p := nodetest.Parse[map[string]any](s.t, text)
		return []string{fmt.Sprintf("error %d, %s: %s", status, p["field"], p["detail"])}
	}
	if times == 0 {
		text = "[" + text + "]"
	}
	replies, allowed := nodetest.Parse[[]reply](s.t, strings.ReplaceAll(text, `"checks":`, `"buckets":`)), 0
	for _, r := range replies {
		if r.Allowed {
			allowed++
		}
		for name, value := range map[string]string{"hold": r.Hold, "at": r.ReservedAt} {
			if value != "" {
				s.vars[name] = strconv.Quote(value)
			}
		}
	}
	lines := replies[len(replies)-1].lines(whole)
	if times > 0 {
		lines[0] = fmt.Sprintf("%d of %d; %s", allowed, times, lines[0])
	}
	return lines
}

func (r *reply) lines(whole bool) []string {
	text := ifSet("allowed", r.Allowed) + r.Reason + ifSet(" %v", r.Status) + ifSet(" degraded", r.Degraded) +
		ifSet(" hold %v", r.HoldFor) + ifSet(" %v", strings.Join(r.Effects, " "))
	for _, b := range r.Buckets {
		text += fmt.Sprintf(",%s %d/%d", ifSet(" %v", b.Bucket), b.Remaining, b.Limit) + ifSet(" used %v", b.Used) + ifSet(" debt %v", b.Debt) +
			ifSet(" wait %v", time.Duration(b.RetryAfter*1e9).Round(time.Millisecond)) + ifSet(" never", b.Never) + ifSet(" shadow", b.Enforced != nil)
	}
	lines := []string{text}
	if !whole {
		return lines
	}
	for _, name := range slices.Sorted(maps.Keys(r.Headers)) {
		lines = append(lines, name+": "+r.Headers[name])
	}
	if r.Body != nil {
		lines = append(lines, string(r.Body))
	}
	return lines
}

// ifSet returns the text with the value in place of %v, or nothing for the zero value.
func ifSet[T comparable](text string, value T) string {
	if value == *new(T) {
		return ""
	}
	return strings.Replace(text, "%v", fmt.Sprint(value), 1)
}
