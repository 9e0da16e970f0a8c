package records

// Standing describes what [Set.Merge] would do with an entry.
type Standing uint8

const (
	Moot       Standing = iota // The entry is a removal, and changes no record in force.
	Adds                       // The entry is in force, and the set has nothing under its key.
	Changes                    // The entry replaces or removes what the set has.
	Present                    // The set already has the entry.
	Superseded                 // The set has a later change.
	Expired                    // The entry is no longer in force, and changes no record in force.
)

// Record decodes the entry.
func (e Entry) Record() Record { return e.record() }

// Compare returns the table of an entry, and its standing in the set.
func (s *Set) Compare(e Entry) (Table, Standing) {
	t := e.table()
	s.mu.RLock()
	own := s.find(t, e.key()).entry
	s.mu.RUnlock()
	now := s.now().UnixMicro()
	wins := own == "" || e.beats(own)
	switch {
	case own == "" && e.inForce(now):
		return t, Adds
	case wins && e.inForce(now), wins && own != "" && own.inForce(now):
		return t, Changes
	case e.removed():
		return t, Moot
	case !e.inForce(now):
		return t, Expired
	case e == own:
		return t, Present
	}
	return t, Superseded
}
