package weir

// markRepeated marks the answer to a request that an earlier try may have counted, too. The
// action is empty for allowances.
func markRepeated(action Action, allowed bool, degraded, taken *bool) {
	if action == Take && allowed && !*degraded {
		*taken = true
	}
	if action == Take || action == "" {
		*degraded = true
	}
}

func (d *Decision) repeated(action Action) { markRepeated(action, d.Allowed, &d.Degraded, &d.Taken) }

func (c *Checked) repeated(action Action) { markRepeated(action, c.Allowed, &c.Degraded, &c.Taken) }
