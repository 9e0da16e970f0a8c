package flood

import (
	_ "embed"
	"time"
)

// Policy is the policy for the nodes.
//
//go:embed policy.yaml
var Policy []byte

// The limits of the policy.
const (
	userLimit    = 100
	userWindow   = time.Minute
	monthlyLimit = 5000
	scarceLimit  = 5
	scarceWindow = 366 * 24 * time.Hour
	scarceRoute  = "POST /scarce"
)

// The customers. Accounts and organisations are ranges of numbers.
const (
	bystanderOrgs     = 200
	bystanderAccounts = 1000
	firstScarce       = 10_000
	exhaustedKeys     = 20 // the first of the scarce accounts

	firstOfFlood  = 1_000_000
	floodOrgs     = 1000
	floodAccounts = 60_000
	newOrgsApart  = 1_000_000_000 // each sender has its own range of new organisations
)

// request is the README's request, or one for the scarce limit.
type request struct {
	key     key
	account uint64
}

func search(account, org uint64) request { return request{key{number: org}, account} }

func scarce(n uint64) request { return request{key{true, firstScarce + n}, firstScarce + n} }

// nth returns a request of the bystander. Of each ten, eight are the README's, one is for an exhausted key, and one for
// a key that gets twice its limit in all.
func nth(n uint64) request {
	round, place := n/10, n%10
	switch place {
	case 8:
		return scarce(round % exhaustedKeys)
	case 9:
		return scarce(exhaustedKeys + round/(2*scarceLimit))
	}
	account := (8*round + place) % bystanderAccounts
	return search(account, account%bystanderOrgs)
}

// bystanderWarmup returns requests that make the bystander's customers known, and exhaust some keys.
func bystanderWarmup() (all []request) {
	for n := range uint64(bystanderAccounts) {
		all = append(all, search(n, n%bystanderOrgs))
	}
	for n := range uint64(exhaustedKeys * scarceLimit) {
		all = append(all, scarce(n%exhaustedKeys))
	}
	return all
}

// floodWarmup returns requests that make the flood's organisations known.
func floodWarmup() (all []request) {
	for n := range uint64(floodOrgs) {
		all = append(all, search(firstOfFlood+n, firstOfFlood+n))
	}
	return all
}
