package tests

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

// warnings returns the messages of all warnings and errors that nodes log, and the whole source.
func warnings(t *testing.T) (messages []string, source string) {
	t.Helper()
	var all strings.Builder
	for _, dir := range []string{"ring", "cluster", "rpc", "node", "limiter", "httpfront", "envoyfront", "internal/customers", "internal/engine", "internal/api/webhook", "cmd/node/internal/logqueue"} {
		err := filepath.WalkDir("../"+dir, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			text, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			all.Write(text)
			file, err := parser.ParseFile(token.NewFileSet(), path, text, 0)
			if err != nil {
				return err
			}
			ast.Inspect(file, func(n ast.Node) bool {
				if message, ok := warning(n); ok {
					messages = append(messages, message)
				}
				return true
			})
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return messages, all.String()
}

// warning returns the message if the node is a call that logs a constant at level warn or error.
func warning(n ast.Node) (message string, ok bool) {
	call, ok := n.(*ast.CallExpr)
	if !ok || len(call.Args) < 2 {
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

// remedy matches a message that says what to do.
var remedy = regexp.MustCompile(`; (unless [^,]+, )?(add|check|give|let|look|open|please|raise|restart|run|set|weir) `)

// Every warning, error and alert says what to do, or docs/troubleshooting.md does. That page quotes no line that does not exist.
func TestLinesThatOperatorsSee(t *testing.T) {
	messages, source := warnings(t)
	page, err := os.ReadFile("../docs/troubleshooting.md")
	if err != nil {
		t.Fatal(err)
	}
	alerts, err := os.ReadFile("../docs/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	tables := strings.Join(regexp.MustCompile(`(?m)^\| log line \|.*\n(\|.*\n)+`).FindAllString(string(page), -1), "")
	var quoted []string
	for row := range strings.Lines(tables) {
		if cells := strings.Split(row, "|"); len(cells) > 2 {
			for _, m := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(cells[1], -1) {
				quoted = append(quoted, m[1])
			}
		}
	}
	for _, q := range quoted {
		if !strings.Contains(source, q) {
			t.Errorf("no log message contains %q", q)
		}
	}
	for _, message := range messages {
		explained := remedy.MatchString(message)
		for _, q := range quoted {
			explained = explained || strings.Contains(message, q)
		}
		if !explained {
			t.Errorf("docs/troubleshooting.md: no row explains %q", message)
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
