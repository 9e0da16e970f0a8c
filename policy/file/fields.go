package file

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/leaky"
	"weir/policy"
)

// fields has the values of a mapping by name. A field that the file lacks is nil, which the reader's methods accept.
type fields map[string]*value

// policyName is what messages call the whole policy.
const policyName = "the policy"

// keepsNull has the fields for which null does not mean absent. An unset variable in a template must not change what a bucket
// counts, and null is a valid value in a JSON body.
var keepsNull = []string{"key", "counts", "limit", "body"}

// fields reads a mapping that has only known fields.
func (r *reader) fields(v *value, known ...string) fields {
	found := fields{}
	for _, field := range r.entries(v, "field", known[0]+": …") {
		if r.hasTooManyErrors() {
			break
		}
		if !slices.Contains(known, field.key) {
			r.addError(field.line, "%s has an unknown field %q; %s", v.name, field.key, suggestField(field.key, known))
			continue
		}
		if field.isNull && !slices.Contains(keepsNull, field.key) { // Terraform prints an unset field as null.
			continue
		}
		switch {
		case v.name == policyName:
			field.name = field.key
		case !strings.Contains(v.name, " "): // A name without spaces is that of a section.
			field.name = v.name + "." + field.key
		default:
			field.name = "the " + field.key + " of " + v.name
		}
		found[field.key] = field
	}
	return found
}

// suggestField says what to write instead of an unknown field.
func suggestField(name string, known []string) string {
	meansPlans := slices.Contains([]string{"plan", "plans", "tier", "tiers"}, name)
	if meansPlans && slices.Contains(known, "flags") {
		return "write the limits of plans as flags: {PRO: 1000}"
	}
	return suggest(name, known, "it may have "+strings.Join(known, ", "))
}

// entries returns the values of a mapping. Messages call them by the noun.
func (r *reader) entries(v *value, noun, example string) []*value {
	if v == nil {
		return nil
	}
	if v.kind != mapping {
		r.addWrongValue(v, "a mapping such as "+example)
		return nil
	}
	lines := make(map[string]int, len(v.values))
	var entries []*value
	for _, e := range v.values {
		if line := lines[e.key]; line != 0 {
			r.addError(e.line, "%s %q appears twice, first in line %d; keep one", noun, e.key, line)
			continue
		}
		lines[e.key] = e.line
		e.name = fmt.Sprintf("%s %.*q", noun, maxQuoted, e.key)
		entries = append(entries, e)
	}
	return entries
}

// items returns the values of a list. Messages call them by the noun.
func (r *reader) items(v *value, noun, example string) []*value {
	if v == nil {
		return nil
	}
	if v.kind != list {
		r.addWrongValue(v, "a list such as "+example)
		return nil
	}
	name := "a " + noun + " of " + v.name
	for _, item := range v.values {
		item.name = name
	}
	return v.values
}

// oneOrMore is like [reader.items], but also accepts one item without a list.
func (r *reader) oneOrMore(v *value, noun, example string) []*value {
	if v != nil && v.isScalar() {
		item := *v
		v = &value{name: v.name, kind: list, values: []*value{&item}}
	}
	return r.items(v, noun, example)
}

// addWrongValue adds an error that quotes the value, and says what to write instead.
func (r *reader) addWrongValue(v *value, want string) {
	r.addError(v.line, "%s is %s; write %s", v.name, v, want)
}

// required returns a field, and adds an error if it is missing.
func (r *reader) required(of *value, f fields, name, example string) *value {
	if f[name] == nil {
		r.addError(of.line, "%s has no %s; add one, such as %s: %s", of.name, name, name, example)
	}
	return f[name]
}

// noNumber stands for a number that is missing or invalid.
const noNumber = -1

var (
	integerPattern   = regexp.MustCompile(`^(0|[1-9]\d*(_\d+)*)$`)
	exponentPattern  = regexp.MustCompile(`^([1-9])(?:\.(\d+))?e\+(\d\d?)$`)
	separatorPattern = regexp.MustCompile(`^[1-9]\d*([,.'’\pZ]\d{2,3})*[,.'’\pZ]\d{3}$`)
)

// integer returns a number from least to most, or noNumber. It refuses 010 and 1,000, because both are ambiguous.
func (r *reader) integer(v *value, least, most int64) int64 {
	if v == nil {
		return noNumber
	}
	digits := expandExponent(v.text)
	n, err := strconv.ParseInt(strings.ReplaceAll(digits, "_", ""), 10, 64)
	switch {
	case err == nil && least <= n && n <= most && integerPattern.MatchString(digits):
		return n
	case separatorPattern.MatchString(v.text):
		r.addWrongValue(v, "it without a thousands separator, or with _ as in 1_000")
	default:
		r.addWrongValue(v, fmt.Sprintf("a number from %d to %d, in plain digits", least, most))
	}
	return noNumber
}

// expandExponent returns the digits of a whole number as Helm prints it, such as 1.5e+06. Other text stays as it is.
func expandExponent(text string) string {
	m := exponentPattern.FindStringSubmatch(text)
	if m == nil {
		return text
	}
	exponent, _ := strconv.Atoi(m[3])
	zeros := exponent - len(m[2])
	if zeros < 0 {
		return text
	}
	return m[1] + m[2] + strings.Repeat("0", zeros)
}

func (r *reader) boolean(v *value, otherwise bool) bool {
	if v == nil {
		return otherwise
	}
	word := strings.ToLower(v.text)
	if word != "true" && word != "false" {
		r.addWrongValue(v, "true or false")
	}
	return word == "true"
}

// choice reads one of several words. The first is the default.
func choice[T any](r *reader, v *value, values ...T) T {
	if v == nil {
		return values[0]
	}
	words := make([]string, len(values))
	for i, value := range values {
		if words[i] = fmt.Sprint(value); v.text == words[i] {
			return value
		}
	}
	r.addWrongValue(v, strings.Join(words, " or "))
	return values[0]
}

// form describes valid text.
type form struct {
	isValid func(string) bool
	want    string // want describes valid text in an error message.
}

var (
	textForm   = form{func(s string) bool { return s != "" }, "text"}
	wordForm   = form{isWord, "text without spaces"}
	nameForm   = form{isName, "letters, digits and _"}
	flagForm   = form{isFlag, "a name without spaces and commas, such as SOME_FLAG"}
	headerForm = form{headerPattern.MatchString, "the name of a header, such as x-forwarded-for"}
)

// text returns a value's text if that has the form. Otherwise it adds an error. It returns "" for a missing or invalid value.
func (r *reader) text(v *value, form form) string {
	if v == nil {
		return ""
	}
	if v.kind != text || !form.isValid(v.text) {
		r.addWrongValue(v, form.want)
		return ""
	}
	return v.text
}

// maxNameBytes is how long names may be, except those of routes.
const maxNameBytes = 256

var (
	wordPattern = regexp.MustCompile(`^[\pL\pM\pN\pP\pS]+$`)
	namePattern = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)
	// headerPattern matches a token of RFC 9110.
	headerPattern = regexp.MustCompile("^[A-Za-z0-9!#$%&'*+.^_`|~-]+$")
)

// isWord reports whether s is printable text without spaces.
func isWord(s string) bool { return len(s) <= maxNameBytes && wordPattern.MatchString(s) }

// isName reports whether s is an identifier of ASCII letters, digits and _.
func isName(s string) bool { return len(s) <= maxNameBytes && namePattern.MatchString(s) }

// isFlag reports whether s can be an account flag. Proxies send flags as a list with commas.
func isFlag(s string) bool { return isWord(s) && !strings.Contains(s, ",") }

// window returns a duration, or 0 if the value is missing or invalid.
func (r *reader) window(v *value) time.Duration {
	if v == nil {
		return 0
	}
	window, err := policy.ParseWindow(v.text)
	if err != nil {
		r.addWrongValue(v, "a duration from 1ms to 366d, such as 10s, 1m, 1h or 1d")
	}
	return window
}

// newRule returns a rule, or the zero rule if its limit or its window is missing.
func (r *reader) newRule(of *value, kind leaky.Kind, limit int64, window time.Duration) leaky.Rule {
	if limit == noNumber || window == 0 {
		return leaky.Rule{}
	}
	rule, err := leaky.NewRule(kind, limit, window)
	if err != nil { // The limit and the window are within bounds, but their quotient is not.
		r.addError(of.line, "%s allows %d per %s, more than one per microsecond; write a limit of at most %d or a window of at least %s",
			of.name, limit, window, int64(window/leaky.MinInterval), time.Duration(limit)*leaky.MinInterval)
	}
	return rule
}
