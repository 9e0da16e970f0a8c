package sketch

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"strings"
	"testing"
	"time"
)

// Files hold the numbers of this file, so none of them may change.

func TestGroupsAndWidthsAreThoseOfFiles(t *testing.T) {
	for window, want := range map[time.Duration]uint8{0: 0, time.Second: 30, 15 * time.Minute: 40, 30 * 24 * time.Hour: 52} {
		equal(t, "the group of "+window.String(), GroupOf(7, window), Group{7, want})
	}
	for most, want := range map[int64]string{
		1: "1 1", 3: "2 2", 5: "3 4", 15: "4 4", 16: "5 8", 1000: "10 16", 1 << 16: "17 32", 1 << 32: "33 64",
	} {
		g := newGrid(NewClass(Group{}, 1, most), 0, 0, 1)
		equal(t, fmt.Sprint("bits and width up to ", most), fmt.Sprint(g.bits, g.width), want)
	}
}

func TestCellsAreThoseOfFiles(t *testing.T) {
	for most, want := range map[int64]string{
		1:       "855:22 383:27 459:36",
		5:       "855:20 383:24 459:36",
		1 << 32: "855:0 383:0 459:0",
	} {
		g := newGrid(NewClass(Group{}, 1, most), 0, 0, 1000)
		g.salt = 0x0123456789abcdef
		var places []string
		for n := range uint64(cellsOfKey) {
			word, shift := g.cell(0xfedcba9876543211, n)
			for i := range g.words {
				if word == &g.words[i] {
					places = append(places, fmt.Sprint(i, ":", shift))
				}
			}
		}
		equal(t, fmt.Sprint("words and bits up to ", most), strings.Join(places, " "), want)
	}
}

// These are the parts of a file in which key 1 has taken 5 units and got 2 back, under a limit of 7 an hour. The heads have the group,
// bits, limit, step, until, needed, salt and the number of words.
const (
	savedSupplement = `fe00 01 00000001 0000000000000000 0000000000000000 0000000000000000 0000000000000000 0000000000000012
		0000000000000001 EMPTY 0123456789abcdee 0123450000000002
		0123456789abcdef 0000000000000001 0000000000000000`
	savedGrid = `012a 03 00000007 0000010000000000 1886760000000000 188675981eb2a000 0123456789abcdef 0000000000000002
		0000000005000000 0050500000000000`
)

func fromHex(t *testing.T, text string) []byte {
	text = strings.ReplaceAll(text, "EMPTY", strings.Repeat("00", 6*16))
	data, err := hex.DecodeString(strings.Join(strings.Fields(text), ""))
	equal(t, "error", err, nil)
	return data
}

func decoded(t *testing.T, data []byte) *Sketch {
	s := sized(0)
	equal(t, "decoding", s.Decode(bytes.NewReader(data), int64(len(data)), 0), nil)
	return s
}

func TestPartsAndLayoutsAreThoseOfFiles(t *testing.T) {
	equal(t, "layouts", [...]int{legacyLayout, plainLayout, spilledLayout}, [...]int{0, 1, 2})
	g := newGrid(hourly(1), 0, 0, 1000)
	g.salt = 0x0123456789abcdef
	g.credits = newCreditTable(0)
	g.add(hourly(1), 0xfedcba9876543211, 100)
	var used []int
	for i := range g.words {
		if g.words[i].Load() != 0 {
			used = append(used, i)
		}
	}
	equal(t, "the words of all parts", fmt.Sprint(used),
		"[0 155 238 270 308 371 379 383 384 421 427 459 633 648 704 826 839 851 855 868 890 900 988]")
}

func TestEncodingIsThatOfFiles(t *testing.T) {
	s, class := sized(0), hourly(7)
	g := newGrid(class, class.step(hour), 0x1886760000000000, 2)
	g.salt = 0x0123456789abcdef
	g.credits = &creditTable{size: 1}
	s.publish([]*grid{g})
	s.Add(class, 1, 5, start, hour)
	s.Refund(class, 1, 2, start)
	var saved bytes.Buffer
	equal(t, "encoding", s.Encode(&saved), nil)
	file := fromHex(t, savedSupplement+savedGrid)
	equal(t, "the file", hex.EncodeToString(saved.Bytes()), hex.EncodeToString(file))
	equal(t, "its units", unitsOf(decoded(t, file), class, 1), 3)
}

// Release 0.22 has written no supplement, and may have clipped any count.
func TestFileWithoutSupplementIsOnlyStricter(t *testing.T) {
	s, class := decoded(t, fromHex(t, savedGrid)), hourly(7)
	equal(t, "units", unitsOf(s, class, 1), 5)
	s.Refund(class, 1, 1, start)
	equal(t, "after a refund", unitsOf(s, class, 1), 4)

	full := decoded(t, fromHex(t, strings.Replace(savedGrid, "05000000 00505", "07000000 00707", 1)))
	for name, s := range map[string]*Sketch{"at once": full, "after a restart": restarted(t, full, 0)} {
		s.Refund(class, 1, 1, start)
		equal(t, "a refund of the highest count, "+name, unitsOf(s, class, 1), 7)
	}
}

func TestRefundOutlastsARestartWithTheMostGrids(t *testing.T) {
	s := sized(0)
	classOf := func(n int) Class { return NewClass(Group{uint8(n % 128), uint8(n / 128)}, 7, 1) }
	for n := range maxGrids {
		s.Add(classOf(n), 1, 5, start, hour)
	}
	s.Refund(classOf(0), 1, 2, start)
	s = restarted(t, s, 0)
	equal(t, "grids", len(s.all()), maxGrids)
	equal(t, "the refunded key", unitsOf(s, classOf(0), 1), 3)
	equal(t, "the last grid", unitsOf(s, classOf(maxGrids-1), 1), 5)
}

func TestMalformedSupplementLoadsNothing(t *testing.T) {
	data := fromHex(t, strings.Replace(savedSupplement, "0000000000000001 EMPTY", "0000000000000010 EMPTY", 1)+savedGrid)
	s := sized(0)
	equal(t, "error", s.Decode(bytes.NewReader(data), int64(len(data)), 0), errMalformed)
	equal(t, "idle", s.Idle(), true)
}

// The grid of release 0.22 is full at a limit of 7, so it could not tell a key's seventh unit from a clipped count.
func TestNewUnitsBesideAFileWithoutSupplementAreRefunded(t *testing.T) {
	s, class := decoded(t, fromHex(t, savedGrid)), hourly(7)
	for range 9 {
		s.Add(class, 1, 2, start, hour)
		s.Refund(class, 1, 2, start)
		equal(t, "units", unitsOf(s, class, 1), 5)
		s = restarted(t, s, 0)
	}
}
