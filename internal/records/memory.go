package records

import (
	"maps"
	"sync"
	"sync/atomic"
)

// Memory has the amount of memory of each member, in bytes. Each member keeps all records, so the smallest member determines how
// many names fit. An amount of 0 means unknown. Memory is safe for concurrent use.
type Memory struct {
	own, least atomic.Int64

	mu     sync.Mutex
	others map[string]int64 // others has the other members' memory by name. mu protects it.
}

// Memory returns the memory of the nodes that keep the set. The set itself enforces no bound by it, so a file always loads whole.
func (s *Set) Memory() *Memory { return &s.memory }

// SetOwn sets the memory of this node. Call it before the node starts.
func (m *Memory) SetOwn(bytes int64) {
	m.own.Store(bytes)
	m.least.Store(bytes)
}

// Own returns the memory of this node.
func (m *Memory) Own() int64 { return m.own.Load() }

// Least returns the memory of the smallest member.
func (m *Memory) Least() int64 { return m.least.Load() }

// Learn stores the amounts that members have reported, and forgets former members. A member that has failed or is silent still
// counts, because it fetches all records when it returns.
func (m *Memory) Learn(stated map[string]int64, isMember func(name string) bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.others == nil {
		m.others = make(map[string]int64)
	}
	maps.Copy(m.others, stated)
	maps.DeleteFunc(m.others, func(name string, bytes int64) bool { return bytes <= 0 || !isMember(name) })
	least := m.Own()
	for _, bytes := range m.others {
		if least == 0 || bytes < least {
			least = bytes
		}
	}
	m.least.Store(least)
}
