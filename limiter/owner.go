package limiter

// FirstOwner returns the name of the node that owns the first bucket of a decided request, or "".
func (l *Limiter) FirstOwner(i *Item) string {
	if i.Err != nil || len(i.txn.Checks) == 0 {
		return ""
	}
	view := l.cluster.View()
	owner, ok := view.Owner(i.txn.Checks[0].Partition)
	if !ok {
		return ""
	}
	return view.Members()[owner].Name
}
