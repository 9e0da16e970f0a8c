package file

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func readPage(t *testing.T, file string) string {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// sectionOf returns what a page has under a heading of the second level.
func sectionOf(t *testing.T, page, heading string) string {
	t.Helper()
	_, rest, found := strings.Cut(page, "\n## "+heading+"\n")
	if !found {
		t.Fatalf("the page has no heading %q", heading)
	}
	text, _, _ := strings.Cut(rest, "\n## ")
	return text
}

// unknown is a name that nothing in a policy has.
const unknown = "unheard_of"

// problemsWith returns the errors of a policy that has a value at this path. Each name of the
// path has its own line.
func problemsWith(path []string, value string) []Problem {
	var b strings.Builder
	for depth, name := range path {
		fmt.Fprintf(&b, "%*s%s:", depth, "", name)
		if depth < len(path)-1 {
			b.WriteByte('\n')
		}
	}
	_, _, err := Parse("p.yaml", []byte(b.String()+" "+value+"\n"))
	var found Errors
	errors.As(err, &found)
	return found
}

// eachField calls visit with the path of every field. It gets the names from the errors about
// unknown fields.
func eachField(path []string, visit func(path []string)) {
	known := regexp.MustCompile(` has an unknown field "` + unknown + `"; it may have (.*)$`)
	for _, p := range problemsWith(append(slices.Clone(path), unknown, unknown, unknown), "1") {
		m := known.FindStringSubmatch(p.Text)
		if m == nil {
			continue
		}
		of := append(slices.Clone(path), unknown, unknown, unknown)[:p.Line-1]
		for _, name := range strings.Split(m[1], ", ") {
			field := append(slices.Clone(of), name)
			visit(field)
			eachField(field, visit)
		}
	}
}

// The page has a section for each mapping of a policy. The table there lists exactly the
// fields, with all words that they can have.
func TestPageDescribesEveryField(t *testing.T) {
	page := readPage(t, "../../docs/policy.md")
	comment, _, _ := strings.Cut(string(defaultSource), "\nversion: 1\n")
	words := regexp.MustCompile(`; write (?:one of |one or a list of )?([\w-]+(?:(?:, | or )[\w-]+)+)`)
	known := make(map[string][]string) // by heading
	eachField(nil, func(path []string) {
		heading := strings.Join(slices.DeleteFunc(slices.Clone(path[:len(path)-1]), func(name string) bool { return name == unknown }), ".")
		if heading == "" {
			heading = "The fields"
		}
		name := path[len(path)-1]
		known[heading] = append(known[heading], name)
		if !strings.Contains(comment, name) {
			t.Errorf("the comment in default.yaml lacks %s", name)
		}
		for _, p := range problemsWith(path, unknown) {
			m := words.FindStringSubmatch(p.Text)
			if m == nil || p.Line != len(path) {
				continue
			}
			for _, word := range regexp.MustCompile(`, | or `).Split(strings.TrimSuffix(m[1], ", and"), -1) {
				if !strings.Contains(sectionOf(t, page, heading), "`"+word+"`") {
					t.Errorf("%s: %s can be %s, which is missing", heading, name, word)
				}
			}
		}
	})
	if len(known) < 6 {
		t.Errorf("found fields under only %d headings", len(known))
	}
	table := regexp.MustCompile(`(?m)^\| field \|.*\n\|-.*\n((?:\|.*\n)+)`)
	sections := strings.Split(page, "\n## ")
	for _, text := range sections[1:] {
		heading, _, _ := strings.Cut(text, "\n")
		var listed []string
		for _, m := range table.FindAllStringSubmatch(text, -1) {
			for _, row := range regexp.MustCompile("(?m)^\\| `(.*?)` \\|").FindAllStringSubmatch(m[1], -1) {
				listed = append(listed, row[1])
			}
		}
		slices.Sort(listed)
		slices.Sort(known[heading])
		if !slices.Equal(listed, known[heading]) {
			t.Errorf("%s:\n got %s\nwant %s", heading, listed, known[heading])
		}
		delete(known, heading)
	}
	for heading, fields := range known {
		t.Errorf("there is no section %s for %s", heading, fields)
	}
}
