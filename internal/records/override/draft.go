package override

import (
	"iter"
	"maps"
)

// Draft shows an index as it would be after some changes, for previews. It does not change the index, and stores only the changed
// subjects. It is not safe for concurrent use.
type Draft struct {
	index   *Index
	now     int64
	changed map[Subject]*Terms // changed has the new terms of each changed subject, or nil if no override is left.
}

// Draft returns a draft without changes, for an instant in Unix nanoseconds.
func (x *Index) Draft(now int64) *Draft {
	return &Draft{x, now, make(map[Subject]*Terms)}
}

// Set adds or replaces an override, which must be valid.
func (d *Draft) Set(o *Override) {
	key, value := o.Encode()
	added, _ := newTerms(key, value)
	d.changed[o.Subject] = d.Terms(o.Subject).without(key).with(added)
}

// Delete deletes an override, if there is one.
func (d *Draft) Delete(s Subject, name string) {
	d.changed[s] = d.Terms(s).without(Key(s, name))
}

// Terms is [Index.Terms] after the changes.
func (d *Draft) Terms(s Subject) *Terms {
	if t, ok := d.changed[s]; ok {
		return t
	}
	return d.index.Terms(s, d.now)
}

// Changed yields the subjects of the changes, in any order.
func (d *Draft) Changed() iter.Seq[Subject] { return maps.Keys(d.changed) }

// Changes reports whether a change concerns the subject.
func (d *Draft) Changes(s Subject) bool {
	_, ok := d.changed[s]
	return ok
}

// OfParam yields the terms of all subjects with the given param, in any order. The empty param selects accounts.
func (d *Draft) OfParam(param string) iter.Seq[*Terms] {
	return func(yield func(*Terms) bool) {
		for s, t := range d.changed {
			if s.Param == param && t != nil && !yield(t) {
				return
			}
		}
		if !d.index.Has(param) {
			return
		}
		for s, t := range d.index.After(Subject{Param: param}, d.now) {
			if s.Param != param {
				return
			}
			if !d.Changes(s) && !yield(t) {
				return
			}
		}
	}
}

// All yields the subjects that have overrides in force, in any order. Unlike [Index.After] it allocates nothing.
func (x *Index) All(now int64) iter.Seq2[Subject, *Terms] {
	return func(yield func(Subject, *Terms) bool) {
		for i := range x.shards {
			tb := x.shards[i].Load()
			for j := 0; tb != nil && j < len(tb.cells); j++ {
				t := tb.cells[j].terms.Load().inForce(now)
				if t == nil {
					continue
				}
				s, _, _ := ParseKey(t.key)
				if !yield(s, t) {
					return
				}
			}
		}
	}
}
