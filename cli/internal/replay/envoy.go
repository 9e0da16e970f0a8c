package replay

import (
	"cmp"
	"regexp"
	"strings"
	"time"
)

// envoyStatus distinguishes Envoy's format from the combined one if an unknown prefix stands before the time.
var envoyStatus = regexp.MustCompile(`^\d+ [-A-Z,]+ [^"]`)

// readEnvoy reads what follows the request in the default formats of Envoy and Istio:
//
//	status flags received sent duration upstream "forwarded for" "agent" "id" "host" "upstream"
//
// Istio adds a lone quoted field before the addresses, and at the end: cluster local local peer ….
// Envoy escapes nothing, so the fields after the agent are counted from the end.
func readEnvoy(p *parser, r *rawEntry, text string) error {
	before, after, ok := strings.Cut(text, `" "`)
	if !ok {
		return errCut
	}
	quote := strings.LastIndexByte(before, '"')
	r.address = present(before[quote+1:])
	r.form = withPeer
	r.isArrival = true
	numbers, _ := cutLastWord(before[:max(quote, 0)])
	_, took := cutLastWord(numbers)
	r.setDuration(took, time.Millisecond)
	r.hasHeader = r.address != ""
	end := strings.LastIndexByte(after, '"')
	if i := strings.LastIndex(after, `" "`); i >= 0 {
		r.host = present(after[strings.LastIndexByte(after[:i], '"')+1 : i])
	}
	words := strings.Fields(after[end+1:])
	if len(words) < 4 {
		return nil
	}
	if p.isOutgoing(istioCall{words[0], words[1], words[2], words[3]}) {
		return errOutgoing
	}
	r.address = cmp.Or(r.address, present(words[3]))
	return nil
}

func cutLastWord(text string) (rest, word string) {
	text = strings.TrimRight(text, " ")
	space := strings.LastIndexByte(text, ' ')
	return text[:space+1], text[space+1:]
}
