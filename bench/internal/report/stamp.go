package report

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"
)

// A stamp names the parts whose tables are from one run, and then has the summary of that run. These words enclose the names.
const (
	stampBegins = "The tables of `"
	stampJoins  = "`, `"
	stampGoesOn = "` are from "
)

func stamp(parts []string, summary string) string {
	return stampBegins + strings.Join(parts, stampJoins) + stampGoesOn + strings.TrimSpace(summary) + "\n"
}

// restamp returns the stamps of a page after this report has replaced the tables of some parts. These parts leave
// the earlier stamps, and a stamp without parts disappears. So each part is in exactly one stamp.
func (r *Report) restamp(earlier string, parts []string) string {
	var stamps []string
	for _, text := range strings.Split(earlier, "\n"+stampBegins)[1:] {
		names, summary, _ := strings.Cut(text, stampGoesOn)
		kept := slices.DeleteFunc(strings.Split(names, stampJoins), func(part string) bool { return slices.Contains(parts, part) })
		if len(kept) > 0 {
			stamps = append(stamps, stamp(kept, summary))
		}
	}
	return strings.Join(append(stamps, stamp(parts, r.summary(parts))), "\n")
}

// Machine describes this machine, and names the version of Go.
func Machine() string {
	model := runtime.GOARCH
	if text, err := os.ReadFile("/proc/cpuinfo"); err == nil {
		for l := range strings.Lines(string(text)) {
			if name, value, found := strings.Cut(l, ":"); found && strings.TrimSpace(name) == "model name" {
				model = strings.TrimSpace(value)
				break
			}
		}
	}
	return fmt.Sprintf("%d cores of %s, %s, %s", runtime.NumCPU(), model, runtime.GOOS, runtime.Version())
}

// Origin returns a sentence with the command, the date and the machine.
func (r *Report) Origin() string {
	return fmt.Sprintf("`%s`, %s, %s.", r.Command, r.Date.Format(time.DateOnly), r.Machine)
}

// summary says how the figures of these parts were made, and whether the report was verified.
func (r *Report) summary(parts []string) string {
	var steal float64
	for _, part := range parts {
		steal = max(steal, r.Noise[part].Steal)
	}
	text := fmt.Sprintf("%s It took %s.\nSteal time was at most %.1f %% in each part.\n", r.Origin(), r.Took, 100*steal)
	if wrong := r.Unverified(); len(wrong) > 0 {
		return text + "\nNot verified:\n\n- " + strings.Join(wrong, "\n- ") + "\n"
	}
	if len(r.Runs) == 0 { // most sections have none
		return text
	}
	const verified = "All %d runs were verified: every call answered, and none refused or admitted against its limit.\n"
	return text + fmt.Sprintf(verified, len(r.Runs))
}
