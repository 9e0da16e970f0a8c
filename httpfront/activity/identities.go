package activity

import (
	"fmt"
	"slices"
)

// identities maps the hashes of callers to their accounts or addresses.
type identities map[string]string

func hashText(caller uint64) string { return fmt.Sprintf("%016x", caller) }

func (n *identities) set(hash, name string) {
	if name == "" {
		return
	}
	if *n == nil {
		*n = make(identities)
	}
	(*n)[hash] = name
}

// of returns the identities of only the callers that appear in the lists.
func (n identities) of(lists ...counts) (kept identities) {
	for _, list := range lists {
		for hash := range list {
			kept.set(hash, n[hash])
		}
	}
	return kept
}

// drainRefused moves the counts of refused callers to one list of a step, and adds their accounts to the step.
func (r *Tracker) drainRefused(from *topCounter, s *step, list *counts) {
	from.drain(func(caller uint64, _ []byte, n uint64) {
		hash := hashText(caller)
		list.add(hash, n)
		if r.config.Account != nil {
			s.Accounts.set(hash, r.config.Account(caller))
		}
	})
}

// Account returns the account of a caller, or "" if no node's history has it.
func (r *Tracker) Account(caller uint64) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	account, _ := r.identityOf(hashText(caller))
	return account
}

// identityOf returns the account or an address of a caller. Both are empty if no step has them. The caller must hold r.mu.
func (r *Tracker) identityOf(hash string) (account, address string) {
	for s := range r.steps {
		if s.Accounts[hash] != "" || s.Addresses[hash] != "" {
			return s.Accounts[hash], s.Addresses[hash]
		}
	}
	return "", ""
}

// listAccounts adds the accounts of the refused callers in t to t.Accounts. The caller must hold r.mu.
func (r *Tracker) listAccounts(t *Top) {
	for _, c := range slices.Concat(t.Callers, t.ShadowCallers) {
		account, _ := r.identityOf(c.Hash)
		(*identities)(&t.Accounts).set(c.Hash, account)
	}
}
