package weir

// action returns the action of a request, which the deprecated field Peek can set.
func (r *Request) action() Action {
	if r.Peek {
		return Peek
	}
	return r.Action
}
