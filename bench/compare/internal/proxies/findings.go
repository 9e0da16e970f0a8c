package proxies

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/bench/internal/report"
)

// Findings sums up the results in Markdown, with a line for each kind of row that has any.
func Findings(results []*Result) (text string) {
	line := func(title string, has func(Row) bool, describe func([]*Result) string) {
		some := slices.DeleteFunc(slices.Clone(results), func(r *Result) bool { return !has(r.Row) })
		if len(some) > 0 {
			text += "- **" + title + ".** " + describe(some) + "\n"
		}
	}
	line("An abuser floods the proxy", Row.floods, func(some []*Result) string {
		return passes(some, fmt.Sprint("exactly its limit of ", limit, " requests")) + " " + bystanders(some)
	})
	line("A burst within the limits", func(r Row) bool { return r.Load.Caller == honest }, func(some []*Result) string {
		return passes(some, "all of it")
	})
	line("Three nodes restart, or one is killed or hangs", func(r Row) bool { return r.Event != "" && r.Nodes > 1 }, bystanders)
	line("The only node is killed or hangs", func(r Row) bool { return r.Nodes == 1 }, func(some []*Result) string {
		var failed, sent int
		for _, r := range some {
			failed += r.Bystander.failed()
			sent += r.Bystander.Sent
		}
		return fmt.Sprintf("The proxies were set to fail closed, and failed %s of %s requests. %s",
			count(failed), count(sent), slowest(some))
	})
	return text
}

// passes says in which rows the API got the right number of the load's requests.
func passes(results []*Result, what string) string {
	var others []string
	for _, r := range results {
		if r.Passed != r.Row.allowed() {
			others = append(others, fmt.Sprintf("%s passed in `%s`", count(r.Passed), r.Row.Title()))
		}
	}
	return inRows(len(results), what+" passed", others)
}

// bystanders says in which rows all requests of the bystander were served.
func bystanders(results []*Result) string {
	var others []string
	for _, r := range results {
		if b := r.Bystander; b.failed() > 0 {
			others = append(others, fmt.Sprintf("%d of %d failed in `%s`", b.failed(), b.Sent, r.Row.Title()))
		}
	}
	return inRows(len(results), "all requests of an ordinary visitor were served", others) + " " + slowest(results)
}

func inRows(all int, finding string, exceptions []string) string {
	text := fmt.Sprintf("In %d of %d rows, %s", all-len(exceptions), all, finding)
	if len(exceptions) > 0 {
		text += "; " + strings.Join(exceptions, ", ")
	}
	return text + "."
}

func slowest(results []*Result) string {
	var wait time.Duration
	for _, r := range results {
		wait = max(wait, r.Bystander.Slowest)
	}
	return "The longest wait was " + report.Figure(wait.Seconds()) + " s."
}

func count(n int) string { return report.Count(uint64(n)) }
