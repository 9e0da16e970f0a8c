package flood

import (
	"fmt"
	"strings"
)

// kinds are the kinds of rows, in the order of the findings.
var kinds = []string{"Floods", "Lost packets", "Stalls", "A node is killed or hangs"}

// kind returns one of kinds, or "" if nothing happens in the row.
func (r Row) kind() string {
	switch {
	case r.End != 0:
		return kinds[3]
	case r.Stalls.Nodes > 0:
		return kinds[2]
	case r.Loss > 0:
		return kinds[1]
	case r.flooded():
		return kinds[0]
	}
	return ""
}

// Findings sums up the results in Markdown, with a line for each kind of row that has any.
func Findings(results []*Result) string {
	lines := ""
	for _, kind := range kinds {
		var weir, redis worst
		for _, r := range results {
			switch {
			case r.Row.kind() != kind:
			case r.Server == RedisName:
				redis.add(r)
			default:
				weir.add(r)
			}
		}
		if weir.runs+redis.runs > 0 {
			lines += "- **" + kind + ".**" + weir.sentence(WeirName) + redis.sentence(RedisName) + "\n"
		}
	}
	if lines == "" {
		return ""
	}
	return "An ordinary customer, the *bystander*, sends requests throughout. Each figure is its worst in these runs, " +
		"which for weir include those with a primary.\n\n" + lines
}

// worst has the highest figures of some runs.
type worst struct {
	runs int
	Audit
	Calls
}

func (w *worst) add(r *Result) {
	w.runs++
	w.Extra = max(w.Extra, r.Extra)
	w.Lost = max(w.Lost, r.Lost)
	w.Beyond = max(w.Beyond, r.Beyond)
	w.Failed = max(w.Failed, r.During.Failed+r.After.Failed)
	w.Degraded = max(w.Degraded, r.During.Degraded+r.After.Degraded)
	w.P99 = max(w.P99, r.During.P99)
}

func (w *worst) sentence(server string) string {
	if w.runs == 0 {
		return ""
	}
	var facts []string
	note := func(n int, noun, rest string) {
		if n > 0 {
			facts = append(facts, counted(n, noun)+rest)
		}
	}
	note(w.Extra, "unit", " counted but not allowed")
	note(w.Lost, "unit", " lost")
	note(w.Beyond, "request", " beyond a limit")
	if len(facts) == 0 {
		facts = append(facts, "exact counts")
	}
	facts = append(facts, counted(w.Failed, "failed call"))
	note(w.Degraded, "degraded answer", "")
	return fmt.Sprintf(" %s, in %s: %s, a p99 of %s ms.", server, counted(w.runs, "run"), strings.Join(facts, ", "), milliseconds(w.P99))
}

func counted(n int, noun string) string {
	switch n {
	case 0:
		return "no " + noun
	case 1:
		return "1 " + noun
	}
	return count(n) + " " + noun + "s"
}
