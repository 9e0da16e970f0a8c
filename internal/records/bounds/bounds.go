// Package bounds describes how full the replicated sets are. Every node has a whole copy of them, so more nodes do not raise
// their bounds, and an operator needs a warning before one is reached.
package bounds

import (
	"fmt"
	"strings"

	"weir/internal/english"
)

// Bound describes one limit on what a cluster keeps, for metrics and faults.
type Bound struct {
	Label  string // Label names the bound in metrics.
	Noun   string // Noun completes the text "has 9 of at most 10".
	Beyond string // Beyond completes the text "Beyond that," with the consequence and the remedy.
	Bytes  bool   // Bytes says that the bound counts bytes, which texts show as MiB.
}

const (
	beyondOverrides = "new overrides are refused, except blocks. Remove some"
	beyondCustomers = "weir usage misses new customers without an override. After a flood of invented keys, run weir purge"
	beyondNames     = "weir usage misses new periods. Run weir purge, or report fewer buckets"
)

// The bounds.
var (
	Overrides     = Bound{Label: "overrides", Noun: "overrides", Beyond: beyondOverrides}
	OverrideBytes = Bound{Label: "override_bytes", Noun: "MiB of overrides", Beyond: beyondOverrides, Bytes: true}
	Customers     = Bound{Label: "customers", Noun: "reported customers", Beyond: beyondCustomers}
	Names         = Bound{Label: "names", Noun: "names of periods", Beyond: beyondNames}
	NameBytes     = Bound{Label: "name_bytes", Noun: "MiB of names", Beyond: beyondNames, Bytes: true}
	HistoryBytes  = Bound{Label: "history_bytes", Noun: "MiB of history", Beyond: "only the log has new changes. Keep the log", Bytes: true}
	Blocks        = Bound{Label: "blocks", Noun: "blocked callers", Beyond: "no further caller can be blocked. Lift some blocks"}
)

// OfMemory returns the bound with a further remedy, for a cluster in which a lack of memory has lowered it.
func (b Bound) OfMemory() Bound {
	b.Beyond += ". Otherwise give the smallest node more memory"
	return b
}

// Use says how much of a bound is in use. Held can exceed Most, as after a split.
type Use struct {
	Bound
	Held, Most int
}

// Ratio returns the fraction of the bound that is in use.
func (u Use) Ratio() float64 { return float64(u.Held) / float64(u.Most) }

// Fault returns the text of a node's fault, which lists each bound that is at least nine tenths full. It returns "" if there is
// none.
func Fault(uses []Use) string {
	var texts []string
	for _, u := range uses {
		held, most := int64(u.Held), int64(u.Most)
		if held*10 < most*9 {
			continue
		}
		if u.Bytes {
			held >>= 20
			most >>= 20
		}
		texts = append(texts, fmt.Sprintf("has %s of at most %s %s. Beyond that, %s", english.Number(held), english.Number(most), u.Noun, u.Beyond))
	}
	return strings.Join(texts, ". It also ")
}
