package manual

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// warnings returns the messages of all warnings and errors that nodes log, and whether each always has a hint.
func warnings(t *testing.T) (hinted map[string]bool) {
	t.Helper()
	hinted = map[string]bool{}
	for _, dir := range []string{"ring", "cluster", "rpc", "node", "limiter", "httpfront", "envoyfront", "internal/records/blocks", "internal/records/history", "internal/faults", "internal/traces", "internal/webhook", "cli/internal/logqueue"} {
		err := filepath.WalkDir("../../"+dir, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			text, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			file, err := parser.ParseFile(token.NewFileSet(), path, text, 0)
			if err != nil {
				return err
			}
			ast.Inspect(file, func(n ast.Node) bool {
				if message, ok := warning(n); ok {
					elsewhere, seen := hinted[message]
					hinted[message] = hasHint(n) && (elsewhere || !seen)
				}
				return true
			})
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return hinted
}

// warning returns the message if the node is a call that logs a constant at level warn or error.
func warning(n ast.Node) (message string, ok bool) {
	call, ok := n.(*ast.CallExpr)
	if !ok || len(call.Args) == 0 {
		return "", false
	}
	method, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || method.Sel.Name != "Warn" && method.Sel.Name != "Error" && method.Sel.Name != "warn" {
		return "", false
	}
	text, ok := call.Args[0].(*ast.BasicLit)
	if !ok {
		return "", false
	}
	message, err := strconv.Unquote(text.Value)
	return message, err == nil
}

// hasHint reports whether a call has the attribute "hint".
func hasHint(call ast.Node) bool {
	for n := range ast.Preorder(call) {
		if text, ok := n.(*ast.BasicLit); ok && text.Value == `"hint"` {
			return true
		}
	}
	return false
}

// remedy matches a message that says what to do.
var remedy = regexp.MustCompile(`; ((if|unless) [^,]+, )?(add|check|give|let|look|open|please|raise|restart|run|set|start|use|weir) `)

// withoutHint has the other warnings that need no hint, each with the reason.
var withoutHint = map[string]string{
	"stopped before another node had the last counts, so callers may exceed their limits a little":                     "nothing can be done",
	"the last traces could not be sent in time":                                                                        "nothing can be done",
	"webhooks dropped at the stop":                                                                                     "the line before it has the hint",
	"a bucket does not count the cost of a request":                                                                    "its detail has the remedy",
	"a refund has found no count":                                                                                      "its detail has the remedy",
	"a gateway names an unknown domain, so no limit applies; GET /rlconfig lists the rules":                            "it says where to look",
	"too many connections to the --rpc port begin without a word; the oldest is closed. Let only nodes reach the port": "it has the remedy",
}

// Every alert says what to do, and so does every warning and error, in its message or in its hint.
func TestLinesThatOperatorsSee(t *testing.T) {
	messages := warnings(t)
	alerts, err := os.ReadFile("../../docs/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for message, hinted := range messages {
		explained := hinted || remedy.MatchString(message)
		if !explained && withoutHint[message] == "" {
			t.Errorf(`%q does not say what to do; add the attribute "hint"`, message)
		}
	}
	for message := range withoutHint {
		if _, exists := messages[message]; !exists {
			t.Errorf("no node logs %q", message)
		}
	}
	for _, rule := range strings.Split(string(alerts), "- alert: ")[1:] {
		if !strings.Contains(rule, "description: ") {
			t.Errorf("the alert %s has no description", strings.Fields(rule)[0])
		}
	}
	if len(messages) < 30 {
		t.Errorf("only %d messages were found", len(messages))
	}
}
