package fastjson

import "encoding/json/jsontext"

// AppendString appends s as a JSON string.
func AppendString(dst []byte, s string) []byte {
	if plainLength(s) == len(s) {
		dst = append(dst, '"')
		dst = append(dst, s...)
		return append(dst, '"')
	}
	dst, _ = jsontext.AppendQuote(dst, s) // The error only reports that invalid UTF-8 was replaced.
	return dst
}

// isPlain marks the ASCII characters that need no escape. Nearly all strings have no others.
var isPlain = func() (plain [256]bool) {
	for c := ' '; c <= '~'; c++ {
		plain[c] = c != '"' && c != '\\'
	}
	return plain
}()

// plainLength returns the number of plain characters that s begins with.
func plainLength(s string) int {
	for i := range len(s) {
		if !isPlain[s[i]] {
			return i
		}
	}
	return len(s)
}

// AppendComma appends the comma before element i of a list, if it needs one.
func AppendComma(dst []byte, i int) []byte {
	if i > 0 {
		return append(dst, ',')
	}
	return dst
}
