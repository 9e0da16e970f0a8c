package policy

import (
	"slices"
	"testing"
)

func FuzzReceipt(f *testing.F) {
	f.Add((&Plan{spendings: []spending{{count: 7, units: 3, limit: 10, window: 1e9, keyWindow: 1e9}, {count: 9, units: 1, limit: 1}}}).Receipt(nil))
	f.Add("AAAAAAAAAAD___________8B")
	f.Fuzz(func(t *testing.T, receipt string) {
		shares, ok := appendSpendings(nil, receipt)
		if !ok {
			return
		}
		if again, _ := appendSpendings(nil, (&Plan{spendings: shares}).Receipt(nil)); !slices.Equal(again, shares) {
			t.Errorf("%v becomes %v", shares, again)
		}
	})
}
