package policy

import "slices"

// IsKeyedByPath reports whether the route's path alone chooses one of the bucket's counts. Any visitor can then spend a
// customer's count by naming that customer.
func (b *Bucket) IsKeyedByPath(route *Route) bool {
	for _, part := range b.Parts() {
		if part != KeyParam && part != KeyRoute {
			return false
		}
	}
	for _, param := range b.KeyParams {
		if !route.HasParam(param) && param != route.Rest {
			return false
		}
	}
	return len(b.KeyParams) > 0 || slices.ContainsFunc(b.Placeholders, route.HasParam)
}

// RefundsStrangers reports whether RefundOn has a 4xx, with which an application can turn an outsider away.
func (b *Bucket) RefundsStrangers() bool {
	return slices.ContainsFunc(b.RefundOn, func(status string) bool { return status[0] == '4' })
}
