package cli

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

func TestShortenedNameIsRefused(t *testing.T) {
	t.Parallel()
	c := startOne(t, "version: 1\nbuckets: {m: {limit: 5, period: month, key: [params.org], report: true}}\nroutes: {GET /:org: [m]}")
	for _, long := range []string{strings.Repeat("a", 300), strings.Repeat("%F0%9F%98%80", 70)} {
		c.Decide(`{"method":"GET","path":"/` + long + `"}`)
	}
	names := regexp.MustCompile(`org=\S+`).FindAllString(c.run("usage"), -1)
	same(t, "names", fmt.Sprint(len(names)), "2")
	for _, name := range names {
		for _, command := range []string{"usage", "why", "history", "block --for 1h", "override set --limit m=9"} {
			output := c.run(command + " --param " + name)
			same(t, command+"\n"+output, fmt.Sprint(output[:2], strings.Contains(output, "this name is shortened")), "2 true")
		}
	}
	for _, whole := range []string{strings.Repeat("a", 256), "a…0123456789abcdef"} {
		same(t, whole, c.run("block --for 1h --param org=" + whole)[:2], "0 ")
	}
}

func TestImportNamesTwentyUnendedOverridesAndCountsTheRest(t *testing.T) {
	t.Parallel()
	c := startWithCustomers(t)
	rows := func(n int, until string) string {
		text := "params.org,limits.monthly,until\n"
		for i := range n {
			text += fmt.Sprintf("o%d,9,%s\n", i, until)
		}
		return text
	}
	c.importCSV(rows(25, ""), "")
	for n, rest := range map[int]string{20: "", 25: "The same holds for 5 more; weir help override import says how to remove many\n"} {
		output := c.importCSV(rows(n, "2020-01-01"), "")
		same(t, "named", fmt.Sprint(strings.Count(output, "goes on")), "20")
		same(t, "the rest", linesWith(output, "The same"), rest)
	}
}
