package report

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"math"
	"regexp"
	"slices"
	"testing"
)

func TestChartDrawsBarsToScale(t *testing.T) {
	ratios := []Bar{
		{"64 concurrent: decisions/s", "Go", 40, false},
		{"some load: p50 (µs)", "Go", 0.5, true},
		{"64 concurrent: decisions/s", "<Python>", 2, false},
		{"some load: p50 (µs)", "<Python>", 0.75, true},
	}
	var out bytes.Buffer
	if err := WriteChart(&out, ratios); err != nil {
		t.Fatal(err)
	}
	var image struct {
		Height float64 `xml:"height,attr"`
		Rects  []struct {
			X     float64 `xml:"x,attr"`
			Y     float64 `xml:"y,attr"`
			Width float64 `xml:"width,attr"`
			Fill  string  `xml:"fill,attr"`
		} `xml:"rect"`
		Lines []struct {
			D string `xml:"d,attr"`
		} `xml:"path"`
		Texts []string `xml:"text"`
	}
	if err := xml.Unmarshal(out.Bytes(), &image); err != nil || len(image.Rects) != 5 || len(image.Lines) != 2 {
		t.Fatalf("%v: %s", err, &out)
	}
	bars := image.Rects[1:] // after the background
	for i, ratio := range []float64{0.5, 0.75, 40, 2} {
		var one float64
		if _, err := fmt.Sscanf(image.Lines[i/2].D, "M%f", &one); err != nil {
			t.Fatal(err)
		}
		b := bars[i]
		if drawn := b.Width / (one - b.X); math.Abs(drawn/ratio-1) > 0.01 {
			t.Errorf("the ratio %v is drawn as %v", ratio, drawn)
		}
		if max(one, b.X+b.Width) > chartWidth || b.Y+barHeight > image.Height || b.Fill != colours[i%2] {
			t.Errorf("the bar of %v is %+v", ratio, b)
		}
	}
	for _, text := range []string{"Time: shorter is better", "Throughput: longer is better", "median latency", "<Python>", "0.75×"} {
		if !slices.Contains(image.Texts, text) {
			t.Errorf("%q is not among %q", text, image.Texts)
		}
	}
}

func TestLatencyChartMarksMissedStepsAndTheResult(t *testing.T) {
	marks := regexp.MustCompile(`"(failed|slow|result)" \w+="\w+|(Kept|No step)[^<]+`)
	failed := Point{Rate: 4000, P99: 500, Failed: true}
	for want, points := range map[string][]Point{
		`["failed" d="M670 No step kept the goal]`: {failed},
		`["slow" cx="380 "failed" d="M670 "result" d="M235 Kept the goal at 1,000 calls a second]`: {
			{Rate: 500, Kept: true}, failed, {Rate: 2000, P99: 20_000}, {Rate: 1000, Kept: true},
		},
	} {
		var out bytes.Buffer
		err := WriteLatencyChart(&out, points, 10_000)
		if got := fmt.Sprint(marks.FindAllString(out.String(), -1)); got != want || err != nil {
			t.Errorf("got %s and %v, want %s", got, err, want)
		}
	}
}
