package ask

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"weir/internal/english"
)

func (t *Top) showBusiest(stdout io.Writer) error {
	var found top
	line, err := t.ask("/v1/top?busiest=true", nil, &found)
	if err != nil {
		return err
	}
	if found.Busiest == nil {
		return errors.New("the answer lacks the busiest callers")
	}
	return t.print(stdout, found.describeBusiest(), line)
}

func (t *top) describeBusiest() string {
	var b strings.Builder
	busiest := t.Busiest
	fmt.Fprintf(&b, "Most requests %s, on all nodes, estimated from a sample of 1 in %d\n", t.describeInterval(), busiest.Sample)
	b.WriteString(describeSilent(busiest.Missing))
	count := func(n uint64) string { return english.Number(int64(n)) }
	mostAreChecks := busiest.Unexamined > busiest.Requests
	if mostAreChecks {
		fmt.Fprintf(&b, "Most calls are checks or the like, which this list does not examine: about %s of %s. "+
			"weir top --help says what it leaves out\n", count(busiest.Unexamined), count(busiest.Unexamined+busiest.Requests))
	}
	if busiest.Requests == 0 {
		return b.String() + "The sample is empty. It lacks the last 5 seconds, checks, operations and Envoy's descriptors\n"
	}
	share := func(n uint64) string { return fmt.Sprintf("%.1f%%", 100*float64(n)/float64(busiest.Requests)) }
	networks := &table{numbers: []bool{false, true, true, true}}
	networks.add("NETWORK", "REQUESTS", "SHARE", "WITHOUT ACCOUNT")
	for _, n := range busiest.Networks {
		networks.add(printable(n.IP), count(n.Requests), share(n.Requests), count(n.Anonymous))
	}
	if len(busiest.Networks) > 0 {
		b.WriteString("\n")
		networks.write(&b)
		b.WriteString("\nTo refuse those without an account: weir block --ip NETWORK --for 1h\n")
	}
	if len(busiest.Callers) == 0 && mostAreChecks {
		return b.String() + "\nNo caller stands out among the other calls\n"
	}
	if len(busiest.Callers) == 0 {
		return b.String() + "\nNo caller stands out\n"
	}
	callers := &table{numbers: []bool{false, true, true}}
	callers.add("CALLER", "REQUESTS", "SHARE")
	for _, c := range busiest.Callers {
		name := withAccount(c.Hash, t.Accounts[c.Hash])
		if c.IP != "" {
			name += " (address " + c.IP + ")"
		}
		callers.add(printable(name), count(c.Requests), share(c.Requests))
	}
	b.WriteString("\n")
	callers.write(&b)
	return b.String()
}
