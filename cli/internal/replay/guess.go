package replay

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// A guess finds the field for a flag. A wrong field gives a report that looks right, so its name and its value must
// both fit. Names are compared word by word: clientIP, client_ip and client.ip are the same.
type guess struct {
	flag    string
	fits    func(value string) bool
	words   []string // words must include a word of the field's name. An earlier word is a better sign.
	foreign []string // foreign has the words that show a field to be about something other than the client's request.
}

// behindProxy has the words for the server to which a proxy passes a request.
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
		strings.Fields("referer referrer origin file filename script log redirect location response"),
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

// candidates returns the fields that fit, the best name first.
func (g *guess) candidates(names, values []string) (found []candidate) {
	for i, name := range names {
		words := wordsOf(name)
		has := func(word string) bool { return slices.Contains(words, word) }
		if printable(name) != name || slices.ContainsFunc(g.foreign, has) || !g.fits(values[i]) {
			continue
		}
		if rank := slices.IndexFunc(g.words, has); rank >= 0 {
			found = append(found, candidate{name, values[i], rank})
		}
	}
	slices.SortStableFunc(found, func(a, b candidate) int { return cmp.Compare(a.rank, b.rank) })
	return found
}

type candidate struct {
	name, value string
	rank        int // rank is the index in guess.words of the name's best word.
}

// An origin is the source of a path, as far as its field shows. A lower value is closer to the client.
type origin int

const (
	fromClient  origin = iota // originalUrl, url.original
	fromRequest               // request_uri or a request line, which an earlier proxy may have rewritten
	fromAnyone                // uri, which nginx rewrites
	fromServer                // upstream_uri, or a template such as /users/{id}
)

var (
	serverWords  = slices.Concat(behindProxy, strings.Fields("rewritten rewrite template pattern"))
	templatePath = regexp.MustCompile(`/[:{<\[*]`)
	clientName   = regexp.MustCompile(`\b(original|orig|raw|unparsed)\b`)
	requestName  = regexp.MustCompile(`\b(request|req) (uri|path|url|target)\b`)
	requestLine  = regexp.MustCompile(`^` + methods + ` `)
)

func (c candidate) origin() origin {
	words := wordsOf(c.name)
	name := strings.Join(words, " ")
	isServers := slices.ContainsFunc(words, func(word string) bool { return slices.Contains(serverWords, word) })
	switch {
	case isServers, templatePath.MatchString(pathOf(c.value)):
		return fromServer
	case clientName.MatchString(name):
		return fromClient
	case requestName.MatchString(name), requestLine.MatchString(c.value):
		return fromRequest
	}
	return fromAnyone
}

// choosePath returns the candidate that is closest to the client, and the next one with another path.
// Either may be zero.
func choosePath(found []candidate) (best, other candidate) {
	slices.SortStableFunc(found, func(a, b candidate) int { return cmp.Compare(a.origin(), b.origin()) })
	if len(found) == 0 || found[0].origin() == fromServer {
		return best, other
	}
	best = found[0]
	if i := slices.IndexFunc(found, func(c candidate) bool { return pathOf(c.value) != pathOf(best.value) }); i >= 0 {
		other = found[i]
	}
	return best, other
}

// pathOf returns the path in a URL or a request line. It leaves out the query, which may hold a secret.
func pathOf(value string) string {
	r := rawEntry{entry: entry{target: value}}
	if requestLine.MatchString(value) {
		r.setRequest(value)
	}
	if !strings.HasPrefix(r.target, "/") {
		r.splitURL()
	}
	path, _, _ := strings.Cut(r.target, "?")
	return path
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
