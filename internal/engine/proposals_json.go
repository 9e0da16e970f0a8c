package engine

import (
	"encoding/base64"
	"strconv"
	"strings"

	"weir/internal/fastjson"
	"weir/internal/names"
)

// Between nodes, a list of proposals is JSON with names in base64. All releases write it alike, without spaces:
//
//	[{"name":"AQID","counts":true},{"name":"BAUG","counts":false}]
//
// A JSON library would take longer for it than the owner needs to choose.
const (
	beforeName   = `{"name":"`
	beforeCounts = `","counts":`
)

func encodeProposals(list []Proposal) string {
	text := append(make([]byte, 0, 160*len(list)), '[')
	for i, p := range list {
		text = append(fastjson.AppendComma(text, i), beforeName...)
		text = base64.StdEncoding.AppendEncode(text, []byte(p.Name))
		text = strconv.AppendBool(append(text, beforeCounts...), p.Counts)
		text = append(text, '}')
	}
	return string(append(text, ']'))
}

// decodeProposals reads the result of encodeProposals, unless the list is empty.
func decodeProposals(text string) (list []Proposal, ok bool) {
	text, opens := strings.CutPrefix(text, "["+beforeName)
	text, closes := strings.CutSuffix(text, "}]")
	if !opens || !closes {
		return nil, false
	}
	list = make([]Proposal, 0, strings.Count(text, "}")+1)
	var name []byte
	for element := range strings.SplitSeq(text, "},"+beforeName) {
		encoded, counts, _ := strings.Cut(element, beforeCounts)
		if counts != "true" && counts != "false" {
			return nil, false
		}
		var err error
		if name, err = base64.StdEncoding.AppendDecode(name[:0], []byte(encoded)); err != nil {
			return nil, false
		}
		list = append(list, Proposal{Name: names.Name(name), Counts: counts == "true"})
	}
	return list, true
}
