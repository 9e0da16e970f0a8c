package preview

import (
	"cmp"
	"slices"
	"strings"
)

// IsHarmless reports whether no customer is or may be locked out, no override becomes inert, and no bucket is refilled.
func (e *Effect) IsHarmless() bool {
	return e.LockedOut+len(e.Unchecked)+len(e.Incomplete)+len(e.Refills) == 0 && e.Inert == nil
}

// Add adds the effect of a further list of overrides, which has other subjects. It keeps the changes that lock out or free.
func (e *Effect) Add(more *Effect) {
	e.LockedOut += more.LockedOut
	e.Freed += more.Freed
	for _, b := range more.Buckets {
		e.addBucket(b)
	}
	var lockOut, free []Change
	for _, c := range slices.Concat(e.Changes, more.Changes) {
		switch {
		case c.Before.Refuses == c.After.Refuses:
		case c.After.Refuses:
			lockOut = append(lockOut, c)
		default:
			free = append(free, c)
		}
	}
	e.Changes = slices.Concat(fullest(lockOut), fullest(free))
	e.Unchecked = union(e.Unchecked, more.Unchecked)
	e.Incomplete = union(e.Incomplete, more.Incomplete)
	e.Warnings = union(e.Warnings, more.Warnings)
	if more.Overruled != nil {
		e.Overruled = cmp.Or(e.Overruled, new(Finding))
		e.Overruled.Add(more.Overruled.Count, more.Overruled.First...)
	}
	e.Customer = cmp.Or(e.Customer, more.Customer) // Only a list with one override has a Customer.
	e.Rows = append(e.Rows, more.Rows...)
}

func (e *Effect) addBucket(b Bucket) {
	at, known := slices.BinarySearchFunc(e.Buckets, b.Name, func(b Bucket, name string) int { return strings.Compare(b.Name, name) })
	if !known {
		e.Buckets = slices.Insert(e.Buckets, at, Bucket{Name: b.Name})
	}
	sum := &e.Buckets[at]
	sum.Lower += b.Lower
	sum.Higher += b.Higher
	sum.LockedOut += b.LockedOut
	sum.Freed += b.Freed
}

// fullest returns the few changes with the highest counts.
func fullest(changes []Change) []Change {
	used := func(c Change) int64 { return *cmp.Or(c.Used, new(int64)) }
	slices.SortStableFunc(changes, func(a, b Change) int { return cmp.Compare(used(b), used(a)) })
	return changes[:min(len(changes), few)]
}

func union(list, more []string) []string {
	for _, text := range more {
		list = appendNew(list, text)
	}
	return list
}
