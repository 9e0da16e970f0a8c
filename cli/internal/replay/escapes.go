package replay

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"unicode/utf8"
)

// withoutHexEscapes returns a line of JSON without escapes such as \xc3. JSON has none, but Apache writes them for any byte of a
// request that is not printable ASCII.
func withoutHexEscapes(line []byte) []byte {
	if !bytes.Contains(line, []byte(`\x`)) {
		return line
	}
	valid := make([]byte, 0, len(line))
	for len(line) > 0 {
		length := 1
		switch value, isHex := hexEscape(line); {
		case isHex && value >= utf8.RuneSelf:
			valid = append(valid, value)
			length = 4
		case isHex:
			valid = fmt.Appendf(valid, `\u%04x`, value)
			length = 4
		case line[0] == '\\' && len(line) > 1: // the escaped character may be a backslash, which begins no escape
			valid = append(valid, line[:2]...)
			length = 2
		default:
			valid = append(valid, line[0])
		}
		line = line[length:]
	}
	return valid
}

// hexEscape returns the byte of the escape with which text begins.
func hexEscape(text []byte) (value byte, ok bool) {
	if len(text) < 4 || text[0] != '\\' || text[1] != 'x' {
		return 0, false
	}
	var decoded [1]byte
	_, err := hex.Decode(decoded[:], text[2:4])
	return decoded[0], err == nil
}
