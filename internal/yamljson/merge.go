package yamljson

import "encoding/json/v2"

// Merge applies each YAML document to the earlier ones as a merge patch (RFC 7396), and returns the result as JSON with sorted
// fields.
func Merge(documents ...[]byte) ([]byte, error) {
	var merged any
	for _, document := range documents {
		text, err := Convert(document)
		if err != nil {
			return nil, err
		}
		var patch any
		if err := json.Unmarshal(text, &patch); err != nil {
			return nil, err
		}
		if merged == nil {
			merged = patch
		} else {
			merged = apply(merged, patch)
		}
	}
	return json.Marshal(merged, json.Deterministic(true))
}

func apply(target, patch any) any {
	changes, ok := patch.(map[string]any)
	if !ok {
		return patch
	}
	object, ok := target.(map[string]any)
	if !ok {
		object = make(map[string]any)
	}
	for name, change := range changes {
		if change == nil {
			delete(object, name)
		} else {
			object[name] = apply(object[name], change)
		}
	}
	return object
}
