// Package memory reports how much memory this process has.
package memory

import "github.com/KimMachineGun/automemlimit/memlimit"

// Limit returns how many bytes this process may use: the memory of the machine, or less if
// the control group limits it. It returns 0 if the memory is unknown.
func Limit() int64 {
	limit, err := memlimit.FromSystem()
	if err != nil {
		return 0
	}
	if group, err := memlimit.FromCgroup(); err == nil {
		limit = min(limit, group)
	}
	return int64(limit)
}
