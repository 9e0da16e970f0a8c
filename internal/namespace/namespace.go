// Package namespace defines the valid names of namespaces, which appear in file names, addresses and tokens.
package namespace

// Default is what people call the namespace of default.yaml. Inside weir its name is empty.
const Default = "default"

// Rule describes the names that [IsName] accepts, for error messages.
const Rule = "up to 32 lower-case letters, digits, - and _, beginning with a letter"

const maxName = 32

// IsName reports whether a namespace can have the name.
func IsName(name string) bool {
	if name == "" || len(name) > maxName || !isLetter(name[0]) {
		return false
	}
	for i := range len(name) {
		if c := name[i]; !isLetter(c) && !isDigit(c) && c != '-' && c != '_' {
			return false
		}
	}
	return true
}

func isLetter(c byte) bool { return 'a' <= c && c <= 'z' }
func isDigit(c byte) bool  { return '0' <= c && c <= '9' }
