package policy

import (
	"time"

	"weir/leaky"
)

// formerWindow returns the window under which the files of releases up to 0.21 have the count of a limit with a burst: the
// time in which the burst drains. It returns 0 if the count has kept its key.
func (l *Limit) formerWindow(rule leaky.Rule) time.Duration {
	if l.Burst == 0 || rule.Window() == l.keyWindow(rule) {
		return 0
	}
	return rule.Window()
}
