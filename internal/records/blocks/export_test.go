package blocks

// Blocked returns the blocked callers and the ends of their blocks.
func (s *Set) Blocked(now int64) map[uint64]int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.blocked(now)
}
