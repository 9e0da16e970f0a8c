// Package logqueue puts a bounded queue in front of a log, so that code which logs never waits for the log's reader.
//
// A node's queue has 8 MiB. If the reader is stuck or the disk is full, the node drops lines, and reports their number
// later. It waits up to 2 seconds for the queue before it exits, and a crash loses the lines in it.
package logqueue

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"sync"
)

// maxBytes bounds the lines that wait: about 40,000 notices. As many again may be on their way to the destination.
const maxBytes = 8 << 20

// Queue is a writer that never blocks. Its goroutine passes each line on, in order. A full queue drops its oldest
// lines, so that the last ones before an exit remain.
type Queue struct {
	to        io.Writer
	newLogger func(io.Writer) *slog.Logger

	mu       sync.Mutex
	lines    [][]byte
	size     int           // size is the total length of lines, in bytes.
	idle     chan struct{} // idle is closed when the goroutine ends. It is nil while there is none.
	dropped  uint64
	reported uint64 // reported is how many of the dropped lines the log has mentioned.
}

// New returns a queue in front of a destination. newLogger gives the format of the line that reports drops.
//
// The queue has a goroutine only while it has lines. The owner waits for its end with [Queue.Flush].
func New(to io.Writer, newLogger func(io.Writer) *slog.Logger) *Queue {
	return &Queue{to: to, newLogger: newLogger}
}

// Write queues one whole line. It never fails.
func (q *Queue) Write(line []byte) (int, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.lines = append(q.lines, bytes.Clone(line))
	q.size += len(line)
	for q.size > maxBytes {
		q.size -= len(q.lines[0])
		q.lines[0] = nil
		q.lines = q.lines[1:]
		q.dropped++
	}
	if q.idle == nil {
		q.idle = make(chan struct{})
		go q.drain()
	}
	return len(line), nil
}

// Flush waits until the queue is empty, or the context ends. A write that hangs cannot be interrupted, so the
// goroutine then remains.
func (q *Queue) Flush(ctx context.Context) {
	q.mu.Lock()
	idle := q.idle
	q.mu.Unlock()
	if idle == nil {
		return
	}
	select {
	case <-idle:
	case <-ctx.Done():
	}
}

// Dropped returns the number of lines that did not fit into the queue, or that the destination has refused.
func (q *Queue) Dropped() uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.dropped
}

// drain writes lines until there are none.
func (q *Queue) drain() {
	for {
		lines, missing := q.take()
		if len(lines) == 0 {
			return
		}
		if missing > 0 {
			q.report(missing)
		}
		for _, line := range lines {
			q.write(line)
		}
	}
}

// take empties the queue. It returns the lines, and the number of unreported drops before them. If there are no lines,
// the goroutine must end.
func (q *Queue) take() (lines [][]byte, missing uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	lines = q.lines
	q.lines = nil
	q.size = 0
	if len(lines) == 0 {
		close(q.idle)
		q.idle = nil
	}
	return lines, q.dropped - q.reported
}

// report writes that lines are missing. If that fails too, the next report includes them.
func (q *Queue) report(missing uint64) {
	var line bytes.Buffer
	q.newLogger(&line).Error("log lines were dropped; check the program or disk that receives standard error", "lines", missing)
	if _, err := q.to.Write(line.Bytes()); err != nil {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.reported += missing
}

func (q *Queue) write(line []byte) {
	if _, err := q.to.Write(line); err == nil {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.dropped++
}
