package file

// WrittenFields returns the fields that a valid policy sets in its first two levels, such as client_ip and client_ip.header. The
// parsed policy cannot tell these from defaults.
func WrittenFields(source []byte) map[string]bool {
	r := new(reader)
	document, _ := r.parse(source)
	root := r.expandPolicy(document)
	if root == nil {
		return nil
	}
	written := make(map[string]bool)
	for _, section := range root.values {
		written[section.key] = !section.isNull
		for _, field := range section.values {
			written[section.key+"."+field.key] = !field.isNull
		}
	}
	return written
}
