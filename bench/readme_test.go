package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// readmeNames has the README's name for each peer of the overview whose throughput it judges.
var readmeNames = map[string]string{
	"Redis with a replica, from Go": "a script on one Redis",
	"Redis with `INCREX`, from Go":  "`INCREX`",
	"Redis Cluster":                 "Redis Cluster",
	"Gubernator":                    "Gubernator",
	"Flask-Limiter":                 "Flask",
	"django-ratelimit":              "Django",
	"slowapi, in FastAPI":           "FastAPI",
	"express-rate-limit":            "Express",
	"redis_rate, in net/http":       "net/http",
}

// The last verb before a peer's name must fit its row of the overview.
func TestREADMEJudgesAsTheOverviewDoes(t *testing.T) {
	results, err := readResults(filepath.Join("..", resultsPage))
	if err != nil {
		t.Fatal(err)
	}
	readme, err := os.ReadFile("../README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(readme), "## How fast it is")
	outcomes := map[string]string{"beats": "won", "wins": "won", "ties": "tie", "loses": "**lost**"}
	verb := regexp.MustCompile(`\b(beats|wins|ties|loses)\b`)
	for peer, name := range readmeNames {
		before, _, named := strings.Cut(section, name)
		verbs := verb.FindAllString(before[strings.LastIndex(before, "\n")+1:], -1)
		if !named || len(verbs) == 0 {
			t.Errorf("the README does not judge %s", name)
			continue
		}
		said := outcomes[verbs[len(verbs)-1]]
		row := regexp.MustCompile(`(?m)^\| ` + regexp.QuoteMeta(peer) + ` \| ([^|]*) \|`).FindStringSubmatch(results)
		if row == nil || !strings.HasSuffix(row[1], ", "+said) {
			t.Errorf("the README says %s of %s, but the overview has %q", said, name, row)
		}
	}
}
