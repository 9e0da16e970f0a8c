// Package yamljson converts the project's own YAML documents to JSON.
package yamljson

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"maps"
	"slices"

	"go.yaml.in/yaml/v3"
)

// Convert returns compact JSON, with fields in the order of the source. It does not bound the
// expansion of aliases.
func Convert(source []byte) ([]byte, error) {
	var root yaml.Node
	if err := yaml.Unmarshal(source, &root); err != nil {
		return nil, err
	}
	return json.Marshal(&root, json.WithMarshalers(json.MarshalToFunc(encode)))
}

func encode(e *jsontext.Encoder, n *yaml.Node) error {
	switch n.Kind {
	case yaml.DocumentNode:
		return encode(e, n.Content[0])
	case yaml.AliasNode:
		return encode(e, n.Alias)
	case yaml.SequenceNode:
		return json.MarshalEncode(e, n.Content)
	case yaml.MappingNode:
		return encodeMapping(e, n)
	}
	var scalar any = n.Value
	if n.ShortTag() != "!!timestamp" {
		if err := n.Decode(&scalar); err != nil {
			return err
		}
	}
	return json.MarshalEncode(e, scalar)
}

func encodeMapping(e *jsontext.Encoder, n *yaml.Node) error {
	var fields map[string]yaml.Node
	err := cmp.Or(n.Decode(&fields), e.WriteToken(jsontext.BeginObject))
	for _, name := range slices.SortedFunc(maps.Keys(fields), func(a, b string) int {
		return cmp.Or(fields[a].Line-fields[b].Line, fields[a].Column-fields[b].Column)
	}) {
		err = cmp.Or(err, e.WriteToken(jsontext.String(name)), encode(e, new(fields[name])))
	}
	return cmp.Or(err, e.WriteToken(jsontext.EndObject))
}
