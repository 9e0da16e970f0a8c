package limiter

import (
	"embed"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"path"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/text/feature/plural"
	"golang.org/x/text/language"

	"weir/policy"
)

//go:embed messages/*.json
var messageFiles embed.FS

// These are the keys of the catalogue, beside the codes of refusals. Every file in messages has all of them.
const (
	messageForbidden   = "forbidden"
	messageRateLimited = "rate_limited"
	messageLongWait    = "limit_reached" // messageLongWait replaces rate_limited for a wait of an hour or more.
	messageForm        = "invalid_form_body"
	messageTooOften    = "changed_too_often" // messageTooOften is for a form field whose code has no text of its own.
	messageInvalid     = "invalid_value"     // messageInvalid replaces messageTooOften if the rule states no wait.
	messageMinutes     = "try_again_minutes"
	messageSeconds     = "try_again_seconds"

	waitHere   = "{wait}" // waitHere is replaced by a sentence about the wait.
	numberHere = "{n}"    // numberHere is replaced by the number in that sentence.
)

// catalogue holds the texts of refusals by locale.
type catalogue map[string]*texts

// texts holds the texts of one locale by key.
type texts struct {
	language language.Tag                 // language selects the rules by which a number gets its plural form.
	plain    map[string]string            // plain has the texts that have one form.
	counted  map[string]map[string]string // counted has the texts with a number, by key and then by the number's [pluralForm].
}

// loadCatalogue reads the embedded files, one for each locale, once.
var loadCatalogue = sync.OnceValues(readCatalogue)

func readCatalogue() (catalogue, error) {
	c := make(catalogue)
	for _, locale := range policy.Locales() {
		data, err := messageFiles.ReadFile(path.Join("messages", locale+".json"))
		if err != nil {
			return nil, fmt.Errorf("limiter: messages: %w", err)
		}
		if c[locale], err = parseTexts(locale, data); err != nil {
			return nil, fmt.Errorf("limiter: messages: %s: %w", locale, err)
		}
	}
	return c, nil
}

func parseTexts(locale string, data []byte) (*texts, error) {
	tag, err := language.Parse(locale)
	if err != nil {
		return nil, err
	}
	values := make(map[string]jsontext.Value)
	if err := json.Unmarshal(data, &values); err != nil {
		return nil, err
	}
	t := &texts{language: tag, plain: map[string]string{}, counted: map[string]map[string]string{}}
	for key, value := range values {
		if value.Kind() == '{' {
			forms := make(map[string]string)
			err = json.Unmarshal(value, &forms)
			t.counted[key] = forms
		} else {
			var text string
			err = json.Unmarshal(value, &text)
			t.plain[key] = text
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", key, err)
		}
	}
	return t, nil
}

// in returns the texts of the locale that fits the request best.
func (c catalogue) in(locale, acceptLanguage string) *texts {
	return c[policy.ChooseLocale(locale, acceptLanguage)]
}

// of returns the text for a refusal's code, with the wait in the given unit. Codes that only a policy defines have no text. For
// those it returns the text whose key is otherwise.
func (t *texts) of(code, otherwise string, unit policy.WaitUnit, wait millis) string {
	text, ok := t.plain[code]
	if !ok || unit == policy.WaitNone && strings.Contains(text, waitHere) {
		text = t.plain[otherwise]
	}
	if !strings.Contains(text, waitHere) {
		return text
	}
	key, number := messageSeconds, max(1, (wait+999)/1000)
	if unit == policy.WaitMinutes {
		key, number = messageMinutes, (number+59)/60
	}
	sentence := t.counted[key][pluralForm(t.language, int(number))]
	sentence = strings.ReplaceAll(sentence, numberHere, strconv.Itoa(int(number)))
	return strings.ReplaceAll(text, waitHere, sentence)
}

// rateLimited returns the key of the default message for a wait. A wait of an hour or more has its own, because the usual message
// suggests a short wait.
func rateLimited(wait millis) string {
	if wait.duration() >= time.Hour {
		return messageLongWait
	}
	return messageRateLimited
}

// pluralForm returns the category that CLDR puts a whole number in.
func pluralForm(tag language.Tag, n int) string {
	names := [...]string{plural.Other: "other", plural.Zero: "zero", plural.One: "one", plural.Two: "two", plural.Few: "few", plural.Many: "many"}
	return names[plural.Cardinal.MatchPlural(tag, n, 0, 0, 0, 0)]
}
