package replay

import (
	"regexp"
	"slices"
	"strings"
)

// A guess finds the field for a flag. A wrong field gives a report that looks right, so its name and its value must
// both fit. Names are compared word by word: clientIP, client_ip and client.ip are the same.
type guess struct {
	flag    string
	fits    func(value string) bool
	words   []string // of which the name has one; an earlier one is a better sign
	foreign []string // by which the field is about something else than the client's request
}

// behindProxy are words for what a proxy passes a request to.
var behindProxy = strings.Fields("upstream backend service route server proxy")

var guesses = []guess{
	{
		"time", isRecentTime,
		strings.Fields("start started timestamp time datetime date ts at epoch"),
		slices.Concat(behindProxy, strings.Fields("created updated modified expires expiry id bytes size ingest ingested")),
	},
	{
		"method", regexp.MustCompile(`^` + methods + `( |$)`).MatchString,
		strings.Fields("method meth verb request req"),
		slices.Concat(behindProxy, strings.Fields("allow allowed")),
	},
	{
		"path", regexp.MustCompile(`^(` + methods + ` )?(/|https?://)`).MatchString,
		strings.Fields("uri path url request req target"),
		slices.Concat(behindProxy, strings.Fields("referer referrer origin file filename script log redirect location response")),
	},
	{
		"address", isAddressList,
		strings.Fields("client cip c real remote forwarded xff peer source src ip addr address"),
		slices.Concat(behindProxy, strings.Fields("s sip local target dest destination dst listen listener node pod balancer edge origin")),
	},
}

const methods = `(GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS)`

func isRecentTime(value string) bool {
	t, ok := parseTime(value)
	return ok && t.Year() >= 2001 && t.Year() <= 2095
}

// best returns the index of the field that fits best, or -1.
func (g *guess) best(names, values []string) int {
	best, bestRank := -1, len(g.words)
	for i, name := range names {
		words := wordsOf(name)
		has := func(word string) bool { return slices.Contains(words, word) }
		if printable(name) != name || slices.ContainsFunc(g.foreign, has) || !g.fits(values[i]) {
			continue
		}
		if rank := slices.IndexFunc(g.words, has); rank >= 0 && rank < bestRank {
			best, bestRank = i, rank
		}
	}
	return best
}

var (
	wordPattern = regexp.MustCompile(`[A-Z]+[a-z]*|[a-z]+`)
	// compoundPattern matches words that are written as one, such as clientip and requesturi.
	compoundPattern = regexp.MustCompile(`^(client|remote|server|local|upstream|request|http|start)([a-z]{2,})$`)
)

func wordsOf(name string) (words []string) {
	for _, word := range wordPattern.FindAllString(name, -1) {
		word = strings.ToLower(word)
		words = append(words, word)
		if parts := compoundPattern.FindStringSubmatch(word); parts != nil {
			words = append(words, parts[1:]...)
		}
	}
	return words
}
