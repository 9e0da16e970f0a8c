package nodetest

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// ReadFile returns the text of a file.
func ReadFile(t testing.TB, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// PutFile writes a file, and creates its directory.
func PutFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// CodeBlock is a fenced code block of a page. Its name follows the language in the fence, and may be missing.
type CodeBlock struct{ Language, Name, Text string }

var codeBlock = regexp.MustCompile("(?ms)^```(\\w+)(?: (\\S+))?\n(.*?)^```$")

// ReadPage returns the text of a Markdown file, and its code blocks.
func ReadPage(t testing.TB, path string) (text string, blocks []CodeBlock) {
	t.Helper()
	text = ReadFile(t, path)
	for _, m := range codeBlock.FindAllStringSubmatch(text, -1) {
		blocks = append(blocks, CodeBlock{Language: m[1], Name: m[2], Text: m[3]})
	}
	return text, blocks
}

// Block returns the text of the code block with this name. It ends the test unless the page has exactly one.
func Block(t testing.TB, path, name string) string {
	t.Helper()
	_, blocks := ReadPage(t, path)
	blocks = slices.DeleteFunc(blocks, func(b CodeBlock) bool { return b.Name != name })
	if len(blocks) != 1 {
		t.Fatalf("%s has %d blocks with the name %s, want 1", path, len(blocks), name)
	}
	return blocks[0].Text
}

// Generated checks that a page has the text between the comments <!-- name --> and <!-- end of name -->.
// With rewrite, it puts the text there instead.
func Generated(t *testing.T, file, name, text string, rewrite bool) {
	t.Helper()
	begin := "<!-- " + name + " -->\n\n"
	end := "\n<!-- end of " + name + " -->\n"
	before, rest, _ := strings.Cut(ReadFile(t, file), begin)
	got, after, found := strings.Cut(rest, end)
	switch {
	case !found:
		t.Errorf("%s has no block %q", file, name)
	case rewrite:
		if err := os.WriteFile(file, []byte(before+begin+text+end+after), 0o644); err != nil {
			t.Fatal(err)
		}
	case got != text:
		t.Errorf("%s: the block %q is out of date; run this test with -rewrite", file, name)
	}
}

// Cell returns a text of the program, such as the help of a flag, for a table in Markdown.
func Cell(text string) string {
	text = strings.NewReplacer("|", `\|`, "<", "&lt;", "*", `\*`).Replace(text)
	return regexp.MustCompile(`--[a-z][a-z-]*|\bweir_\w+`).ReplaceAllString(text, "`$0`")
}
