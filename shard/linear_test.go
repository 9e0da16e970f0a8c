package shard_test

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"weir/leaky"
	"weir/shard"
)

// step is by how much the clock of a history moves at a time: a third of a unit.
const step = int64(time.Hour / 8 / 3)

// operation is one call of a table.
type operation struct {
	name     string
	check    leaky.Check
	word     leaky.Word // for merge and set
	from, to int64      // the clock before and after the call
}

// count is the state of the model.
type count struct {
	word    leaky.Word
	written int64 // the instant of its last change, or 0 if it is empty
}

// at returns the word and the result of the operation at an instant.
func (op operation) at(word leaky.Word, now int64) (leaky.Word, leaky.Result) {
	r, cost := op.check.Rule, op.check.Cost
	switch op.name {
	case "take":
		return r.Take(word, now, cost)
	case "peek":
		return word, r.Peek(word, now, cost)
	case "refund":
		word = r.Refund(word, now, cost)
		return word, r.Balance(word, now)
	case "merge":
		return leaky.Merge(word, op.word), leaky.Result{}
	}
	return op.word, leaky.Result{}
}

// model is the sequential behaviour of one count. A call may choose any instant between its start and its end, but a
// decision none before the last change of the word.
var model = porcupine.NondeterministicModel{
	Init: func() []any { return []any{count{}} },
	Step: func(state, input, output any) (possible []any) {
		b, op := state.(count), input.(operation)
		from := op.from
		if op.name != "merge" && op.name != "set" {
			from = max(from, b.written)
		}
		for now := from; now <= op.to; now += step {
			switch word, res := op.at(b.word, now); {
			case res != output:
			case word == b.word:
				possible = append(possible, b)
			case word == 0:
				possible = append(possible, count{})
			default:
				possible = append(possible, count{word, now})
			}
		}
		return possible
	},
	DescribeOperation: func(input, output any) string { return fmt.Sprintf("%+v: %+v", input, output) },
}

// Goroutines use one count while the clock moves, and another one makes the table grow and rebuild. The
// results must be those of some sequential order.
func TestHistoriesAreLinearizable(t *testing.T) {
	const callers, calls, histories = 4, 25, 60
	// A word that changes and changes back is the same state, which the model could not tell. So refunds use units that
	// are a nanosecond longer, and no two copies are the same.
	taking, refunding := rule(t, 8, time.Hour), rule(t, 8, time.Hour+8)
	for seed := range uint64(histories) {
		table := shard.NewTable(shard.NewRoom(0))
		var steps, order atomic.Int64
		clock := func() int64 { return t0 + steps.Load()*step }
		events := make([][]porcupine.Operation, callers)
		stop := make(chan struct{})
		var around, wg sync.WaitGroup
		around.Go(func() {
			for key := uint64(100); ; key++ {
				select {
				case <-stop:
					return
				default:
				}
				now := table.Advance(clock(), clock)
				table.Merge(key, leaky.Word(now+1+int64(key%2)*step), now)
				if key%16 == 0 {
					table.Rebuild(now)
					runtime.Gosched()
				}
			}
		})
		for caller := range callers {
			wg.Go(func() {
				random := rand.New(rand.NewPCG(seed, uint64(caller)))
				for range calls {
					steps.Add(random.Int64N(2))
					called := order.Add(1)
					op := operation{
						name:  []string{"take", "take", "take", "peek", "refund", "merge", "set"}[random.IntN(7)],
						check: leaky.Check{Fingerprint: 7, Rule: taking, Cost: random.Int64N(4)},
						from:  clock(),
					}
					op.word = leaky.Word(op.from + 3*step*(1+random.Int64N(8)) - called*int64(time.Microsecond))
					if op.name == "refund" {
						op.check.Rule = refunding
					}
					now := table.Advance(op.from, clock)
					if random.IntN(2) == 0 {
						runtime.Gosched() // so that others overtake it, even on one CPU
					}
					res := op.apply(table, now)
					op.to = clock()
					events[caller] = append(events[caller], porcupine.Operation{
						ClientId: caller, Input: op, Output: res, Call: called, Return: order.Add(1),
					})
				}
			})
		}
		wg.Wait()
		close(stop)
		around.Wait()
		if history := slices.Concat(events...); !porcupine.CheckOperations(model.ToModel(), history) {
			t.Fatalf("history %d has no sequential order: %v", seed, history)
		}
	}
}

func (op operation) apply(table *shard.Table, now int64) leaky.Result {
	switch op.name {
	case "take":
		return table.Take(&op.check, now)
	case "peek":
		return table.Peek(&op.check, now)
	case "refund":
		return table.Refund(&op.check, now)
	case "merge":
		table.Merge(7, op.word, now)
	case "set":
		table.Set(7, op.word, now)
	}
	return leaky.Result{}
}
