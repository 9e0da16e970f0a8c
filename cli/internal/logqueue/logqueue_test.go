package logqueue

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// destination records the last word of each line.
type destination struct {
	open  chan struct{} // Write waits until it is closed
	err   error
	words []string
}

func (d *destination) Write(line []byte) (int, error) {
	<-d.open
	if d.err != nil {
		return 0, d.err
	}
	words := strings.Fields(string(line))
	d.words = append(d.words, words[len(words)-1])
	return len(line), nil
}

func (d *destination) expect(t *testing.T, want ...string) {
	t.Helper()
	if !slices.Equal(d.words, want) {
		t.Errorf("got %.200s, want %.200s", fmt.Sprint(d.words), fmt.Sprint(want))
	}
}

func newQueue() (*Queue, *destination) {
	d := &destination{open: make(chan struct{})}
	return New(d, func(w io.Writer) *slog.Logger { return slog.New(slog.NewTextHandler(w, nil)) }), d
}

func TestBurstOutlastsAStalledReader(t *testing.T) {
	q, d := newQueue()
	var want []string
	for i := range 10_000 {
		fmt.Fprintf(q, "%500d\n", i)
		want = append(want, fmt.Sprint(i))
	}
	close(d.open)
	q.Flush(t.Context())
	d.expect(t, want...)
}

func TestFullQueueDropsOldestLinesAndReportsTheGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, d := newQueue()
		fmt.Fprintln(q, "first")
		synctest.Wait()
		padding := strings.Repeat(" ", maxBytes/2-2)
		for i := range 5 {
			fmt.Fprintf(q, "%s%d\n", padding, i)
		}
		if got := q.Dropped(); got != 3 {
			t.Errorf("%d lines are dropped, want 3", got)
		}
		close(d.open)
		q.Flush(t.Context())
		fmt.Fprintln(q, "last")
		q.Flush(t.Context())
		d.expect(t, "first", "lines=3", "3", "4", "last")
	})
}

func TestRefusedLinesAreReportedWhenWritesSucceedAgain(t *testing.T) {
	q, d := newQueue()
	close(d.open)
	d.err = syscall.ENOSPC
	for range 3 {
		fmt.Fprintln(q, "lost")
		q.Flush(t.Context())
	}
	d.err = nil
	fmt.Fprintln(q, "kept")
	q.Flush(t.Context())
	d.expect(t, "lines=3", "kept")
}

func TestFlushEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, d := newQueue()
		defer close(d.open)
		fmt.Fprintln(q, "stuck")
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		q.Flush(ctx)
		d.expect(t)
	})
}
