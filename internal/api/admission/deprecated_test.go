package admission

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestReleasedMethodsStillTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := NewSized(1, busy)
		same(t, "the first call starts", q.TryEnter(0), true)
		same(t, "the second starts", q.TryEnter(0), false)
		began := time.Now()
		time.AfterFunc(10*ms, func() { q.Leave(0) })
		same(t, "it gets a turn", q.Enter(Call{Left: func() bool { return false }}), true)
		same(t, "its wait", time.Since(began), 10*ms)
		q.Leave(0)
		same(t, "the third starts", q.TryEnter(0), true)
	})
}
