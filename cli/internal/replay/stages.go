package replay

const (
	batchSize  = 256 // batchSize bounds the entries of a batch.
	batchBytes = 1 << 20
	batches    = 16 // batches is the number of batches in all stages together.
)

// A batch carries entries through the stages, which reuse its memory.
type batch struct {
	entries      []*entry
	current, old [batchSize]plannedEntry
}

// stages parses, plans and decides all entries, in a goroutine for each of these stages.
func (r *run) stages() (err error) {
	empty, parsed, ready := make(chan *batch, batches), make(chan *batch, batches), make(chan *batch, batches)
	for range batches {
		empty <- new(batch)
	}
	go func() {
		defer close(parsed)
		b, size := <-empty, 0
		r.report.Late, err = merge(r.sources, r.Reorder, func(e *entry) {
			b.entries, size = append(b.entries, e), size+int(e.size)
			if len(b.entries) == batchSize || size >= batchBytes {
				parsed <- b
				b, size = <-empty, 0
			}
		})
		parsed <- b
	}()
	go func() {
		defer close(ready)
		for b := range parsed {
			for i, e := range b.entries {
				if r.current.plan(&b.current[i], e); r.old != nil {
					r.old.plan(&b.old[i], e)
				}
			}
			ready <- b
		}
	}()
	for b := range ready {
		for i := 0; i < len(b.entries) && !r.stopped.Load(); i++ {
			r.add(&b.current[i], &b.old[i])
			r.boundMemory()
		}
		b.entries = b.entries[:0]
		empty <- b
	}
	return err
}
