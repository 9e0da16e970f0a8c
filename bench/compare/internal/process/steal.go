package process

import (
	"fmt"
	"os"
)

// Ticks is the time of all cores since the machine has started.
type Ticks struct{ all, stolen uint64 }

// ReadTicks returns the present ticks. It works on Linux only.
func ReadTicks() (Ticks, error) {
	text, err := os.ReadFile("/proc/stat")
	if err != nil {
		return Ticks{}, err
	}
	return parseTicks(string(text))
}

func parseTicks(text string) (Ticks, error) {
	var user, nice, system, idle, iowait, irq, softirq, steal uint64
	_, err := fmt.Sscanf(text, "cpu %d %d %d %d %d %d %d %d", &user, &nice, &system, &idle, &iowait, &irq, &softirq, &steal)
	if err != nil {
		return Ticks{}, fmt.Errorf("/proc/stat: %w", err)
	}
	return Ticks{all: user + nice + system + idle + iowait + irq + softirq + steal, stolen: steal}, nil
}

// StealSince returns the share of the cores' time in which they had work, but the host ran something else.
func (t Ticks) StealSince(earlier Ticks) float64 {
	return float64(t.stolen-earlier.stolen) / float64(max(t.all-earlier.all, 1))
}
