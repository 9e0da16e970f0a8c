package weir

import (
	"math"
	"math/rand/v2"
	"time"
	"unicode"
)

// random draws the values of properties. It stands in for rapid, because these tests must import no other module.
type random struct{ *rand.Rand }

// forRandomValues calls a property 1,000 times, with the same values in each run.
func forRandomValues(property func(random)) {
	draw := random{rand.New(rand.NewPCG(1, 1))}
	for range 1000 {
		property(draw)
	}
}

func oneOf[T any](draw random, choices ...T) T { return choices[draw.IntN(len(choices))] }

// several returns from one to most values.
func several[T any](draw random, most int, value func() T) []T {
	values := make([]T, 1+draw.IntN(most))
	for i := range values {
		values[i] = value()
	}
	return values
}

func (draw random) bool() bool { return oneOf(draw, false, true) }

func (draw random) int() int {
	return oneOf(draw, 0, math.MinInt, math.MaxInt, draw.IntN(200)-100, int(draw.Uint64())>>draw.IntN(64))
}

// delay returns whole milliseconds, up to 400 days.
func (draw random) delay() Delay {
	return Delay{time.Duration(draw.Int64N(400*24*3600*1000)>>draw.IntN(36)) * time.Millisecond}
}

// text returns valid UTF-8, in which the characters that JSON escapes are frequent.
func (draw random) text() string {
	runes := make([]rune, draw.IntN(8))
	for i := range runes {
		special := oneOf(draw, '"', '\\', 0, '<', 'ü', '\u2028')
		runes[i] = oneOf(draw, special, draw.Int32N(0x80), draw.Int32N(0x10000), draw.Int32N(unicode.MaxRune+1))
	}
	return string(runes)
}

// textMap returns a map with from one to five entries.
func (draw random) textMap(text func() string) map[string]string {
	entries := map[string]string{}
	for _, name := range several(draw, 5, text) {
		entries[name] = text()
	}
	return entries
}
