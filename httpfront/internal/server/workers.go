package server

import "sync"

// workers is a pool of goroutines that decide the calls which have waited in the queue. A decision needs a deep stack. In a
// flood, thousands of connections would each grow one, and the garbage collector would shrink it again while they wait. A worker
// keeps its stack.
//
// The queue bounds the number of workers. All of them exit when none is busy.
type workers struct {
	mu   sync.Mutex
	busy int      // busy counts the workers that have a call. mu protects it and idle.
	idle []worker // idle has the other workers. The last one has worked most recently.
}

type worker struct {
	work chan func()
	done chan struct{}
}

// do runs f on a worker, and waits for it to return.
func (p *workers) do(f func()) {
	w := p.get()
	w.work <- f
	<-w.done
	p.put(w)
}

func (p *workers) get() worker {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.busy++
	if last := len(p.idle) - 1; last >= 0 {
		w := p.idle[last]
		p.idle = p.idle[:last]
		return w
	}
	w := worker{work: make(chan func(), 1), done: make(chan struct{}, 1)}
	go w.run()
	return w
}

func (p *workers) put(w worker) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.busy--
	p.idle = append(p.idle, w)
	if p.busy > 0 {
		return
	}
	for _, idle := range p.idle {
		close(idle.work)
	}
	p.idle = nil
}

func (w worker) run() {
	for f := range w.work {
		f()
		w.done <- struct{}{}
	}
}
