package file

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weir/internal/response"
)

func readPage(t *testing.T, file string) string {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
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
		for name := range strings.SplitSeq(m[1], ", ") {
			field := append(slices.Clone(of), name)
			visit(field)
			eachField(field, visit)
		}
	}
}

var choicesPattern = regexp.MustCompile(`; write (?:one of |one or a list of )?([\w.-]+(?:(?:, | or )[\w.-]+)+)`)

// wordsOf returns the words that a field can have, from the error about another word.
func wordsOf(path []string) []string {
	for _, p := range problemsWith(path, unknown) {
		if m := choicesPattern.FindStringSubmatch(p.Text); m != nil && p.Line == len(path) {
			return regexp.MustCompile(`, | or `).Split(strings.TrimSuffix(m[1], ", and"), -1)
		}
	}
	return nil
}

// readReference returns the pages that describe the fields of a policy.
func readReference(t *testing.T) string {
	var pages strings.Builder
	for _, name := range []string{"policy", "routes", "responses", "proxies", "addresses", "handlers", "built-in"} {
		pages.WriteString(readPage(t, "../../docs/"+name+".md"))
	}
	return pages.String()
}

// rareFields have an example in the reference, but no row: the schema describes them.
var rareFields = []string{
	"switches.relax_registration_rate_limits", "buckets.*.keyed_by", "buckets.*.section",
	"allowances.*.*.counts", "allowances.*.*.off_with", "allowances.*.*.notes", "allowances.*.*.shape",
	"allowances.*.*.path", "allowances.*.*.other_path", "allowances.*.*.wait_unit",
}

func isRare(path []string) bool {
	return slices.Contains(rareFields, strings.ReplaceAll(strings.Join(path, "."), unknown, "*"))
}

func TestReferenceNamesEveryChoiceAndPlaceholder(t *testing.T) {
	page, words := readReference(t), response.Values()
	eachField(nil, func(path []string) {
		if !isRare(path) {
			words = append(words, wordsOf(path)...)
		}
	})
	for _, word := range words {
		if !strings.Contains(page, "`"+word+"`") {
			t.Errorf("the reference lacks %s", word)
		}
	}
}

func TestReferenceHasTypeDefaultAndExampleOfEveryField(t *testing.T) {
	page := readReference(t)
	rows := strings.Join(regexp.MustCompile(`(?m)^\| field.* \| type \| default \| meaning \|\n(\|.*\n)+`).FindAllString(page, -1), "")
	examples := strings.Join(regexp.MustCompile("(?s)```yaml\\s.*?```").FindAllString(page, -1), "")
	eachField(nil, func(path []string) {
		name := path[len(path)-1]
		if isRare(path) {
			described := regexp.MustCompile(`"` + name + `": \{\s*"description": ".*(by default|required)`)
			if !described.MatchString(readPage(t, schemaPath)) {
				t.Errorf("the schema does not give the default of %s", path)
			}
		} else if !regexp.MustCompile("(?m)^\\| \\[?`(\\w+\\.)?" + name + "`\\S*( \\| [^|]+){3} \\|$").MatchString(rows) {
			t.Errorf("no row has the type, default and meaning of %s", path)
		}
		if !regexp.MustCompile(`\b` + name + `:\s`).MatchString(examples) {
			t.Errorf("no example has %s", path)
		}
	})
}
