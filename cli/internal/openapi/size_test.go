package openapi

import (
	"fmt"
	"strings"
	"testing"
)

// Each comparison of two paths allocates, so allocations count the work.
func TestCompareGrowsWithTheRoutesNotWithTheirSquare(t *testing.T) {
	for _, c := range []struct{ path, route string }{
		{"/things%d/{id}", "GET /moved/away/things%d/:id"},
		{"/things%d/{id}", "GET /thing%d/:id"},
		{"/things%d/{id}", "GET /things%d/mine"},
		{"/things%d/{rest+}", "GET /moved/things%d"},
	} {
		work := func(n int) float64 {
			var paths, routes []string
			for i := range n {
				paths = append(paths, fmt.Sprintf("'"+c.path+"': {get: }", i))
				routes = append(routes, fmt.Sprintf(c.route, i))
			}
			d, _ := parse([]byte(v3 + "paths: {" + strings.Join(paths, ", ") + "}"))
			p := policyWith(t, routes...)
			return testing.AllocsPerRun(1, func() { d.Compare(p, Options{}) })
		}
		if growth := work(800) / work(200); growth > 8 {
			t.Errorf("%s: four times as many routes need %.0f times the work", c.route, growth)
		}
	}
}

func TestCompareFindsATypoAfterManyMisses(t *testing.T) {
	routes := "GET /users/:id"
	for i := range 101 {
		routes += fmt.Sprint(",GET /moved/away/", i)
	}
	report := compare(t, "paths: {'/users/{id}': {get: }, /users/search: {get: }}", routes+",GET /users/serch")
	_, end, _ := strings.Cut(report, "  GET /moved/away/99")
	same(t, "end", end, "; the nearest is GET /users/search\n  GET /moved/away/100\n  GET /users/serch; the nearest is GET /users/search\n")
}

func TestParseRefusesWhatWouldFillTheMemory(t *testing.T) {
	const values = "the document has more than about 2,000,000 values; leave out the schemas of bodies, and the examples"
	var servers, paths string
	for i := range 64 {
		servers += fmt.Sprintf("{url: /s%d}, ", i)
		paths += fmt.Sprintf("%s/%d: {get: }, ", strings.Repeat("/a", 500), i)
	}
	for name, c := range map[string]struct{ text, want string }{
		"a list in brackets":   {v3 + "x: [" + strings.Repeat("a,", 2_000_000) + "]", values},
		"pairs without spaces": {v3 + "x: [" + strings.Repeat(`"a":"b",`, 1_000_000) + "]", values},
		"keys without spaces":  {v3 + "x: [" + strings.Repeat("?a,", 1_000_000) + "]", values},
		"a list in lines":      {v3 + "x:\n" + strings.Repeat("-\n", 2_000_000), values},
		"JSON":                 {`{"openapi": "3.1.0", "x": [` + strings.Repeat("1,", 2_000_000) + "1]}", values},
		"servers": {
			v3 + "servers: [" + servers + "]\npaths: {" + paths + "}",
			"the paths of all operations on all servers have more than 2,000,000 segments; leave out some servers",
		},
	} {
		_, err := parse([]byte(c.text))
		same(t, name, fmt.Sprint(err), c.want)
	}
}

func TestRepeatedServersAreReadOnlyUpToTheirBound(t *testing.T) {
	servers := "&s {url: /" + strings.Repeat("a", maxPath-1) + "}" + strings.Repeat(", *s", maxServers-1)
	parseWith := func(operations int) (err error) {
		var paths strings.Builder
		for i := range operations {
			fmt.Fprintf(&paths, "/%d: *item, ", i)
		}
		_, err = parse([]byte(v3 + "x-item: &item {get: {servers: [" + servers + "]}}\npaths: {" + paths.String() + "}"))
		return err
	}
	const refusal = "the servers of all operations have more than 32 MiB of URLs; list them once, at the top"
	same(t, "at the bound", fmt.Sprint(parseWith(256)), "<nil>")
	same(t, "beyond it", fmt.Sprint(parseWith(257)), refusal)

	full := Document{urlBytes: maxURLBytes + 1}
	same(t, "further servers", fmt.Sprint(full.basesOf(object{"servers": []any{object{"url": "/v2"}}}, []string{"/v1"})), "[/v1]")
}
