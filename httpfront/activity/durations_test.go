package activity

import (
	"testing"
	"time"
)

func TestSumOfDurationsOutlastsYearsOfLoad(t *testing.T) {
	const year = 365 * 24 * time.Hour
	var d Durations
	for range 1000 { // calls in flight
		d.Add(year)
	}
	d.Add(1500 * time.Millisecond)
	if _, sum, _ := d.Histogram(); sum != 31_536_000_001.5 {
		t.Errorf("the sum is %f s", sum)
	}
}
