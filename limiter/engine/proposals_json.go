package engine

import (
	"encoding/json/v2"

	"weir/internal/records/names"
)

// proposalJSON is a [Proposal] between nodes. A list looks like this:
//
//	[{"name":"AQID","counts":true},{"name":"BAUG","counts":false}]
type proposalJSON struct {
	// Name is the encoded names.Name: a customer's count, with the period that is proposed or chosen for it.
	Name   []byte `json:"name"`
	Counts bool   `json:"counts"` // Counts is true if the request may spend units. Only then does the choice bind later requests.
}

func encodeProposals(list []Proposal) string {
	sent := make([]proposalJSON, len(list))
	for i, p := range list {
		sent[i] = proposalJSON{[]byte(p.Name), p.Counts}
	}
	text, _ := json.Marshal(sent) // Marshal cannot fail for these types.
	return string(text)
}

// decodeProposals reads the result of encodeProposals. It reports false if the text is invalid, or the list is empty.
func decodeProposals(text string) (list []Proposal, ok bool) {
	var received []proposalJSON
	if err := json.Unmarshal([]byte(text), &received); err != nil {
		return nil, false
	}
	for _, p := range received {
		list = append(list, Proposal{names.Name(p.Name), p.Counts})
	}
	return list, len(list) > 0
}
