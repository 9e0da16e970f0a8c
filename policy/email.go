package policy

import (
	"crypto/sha256"
	"strings"
	"unicode"

	"golang.org/x/net/idna"
	"golang.org/x/text/unicode/norm"
)

// maxEmail is the longest address, in bytes, that is normalized: Punycode takes quadratic time.
// SMTP allows 254 bytes, which decomposed letters can triple.
const maxEmail = 1024

// hashEmail returns the hash of an e-mail address, so that nodes do not store addresses. It also hashes any other text that is
// not blank, but isAddress is then false.
func hashEmail(text string) (key [sha256.Size]byte, isAddress bool) {
	text = strings.TrimSpace(text)
	if text == "" { // Most requests for a bucket with keyed_by have no e-mail address.
		return key, false
	}
	at := strings.LastIndexByte(text, '@')
	return sha256.Sum256([]byte(normalizeEmail(text))), at > 0 && at < len(text)-1
}

// normalizeEmail returns one spelling for a mailbox: in lower case, with composed accents, and
// with the domain in Punycode. An ASCII address only changes its case.
func normalizeEmail(text string) string {
	if len(text) > maxEmail || !strings.ContainsFunc(text, func(r rune) bool { return r > unicode.MaxASCII }) {
		return strings.ToLower(text)
	}
	text = strings.ToLower(norm.NFC.String(text))
	at := strings.LastIndexByte(text, '@')
	if at < 0 {
		return text
	}
	domain := text[at+1:]
	if ascii, err := idna.Lookup.ToASCII(domain); err == nil {
		domain = ascii
	}
	// Going through upper case unites small letters that share a capital, such as σ and ς.
	local := strings.ToLower(norm.NFC.String(strings.ToUpper(text[:at])))
	return norm.NFC.String(local) + "@" + domain
}
