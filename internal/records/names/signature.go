package names

import "hash/maphash"

// A signature is a Bloom filter of the values in a key. A search for one customer reads the signatures, which lie side by side in
// memory, and only the few names that match. An index by value would take five times the memory, and a value such as a model can
// be in every key.

var seed = maphash.MakeSeed()

// sign returns the signature of one value, in which up to four bits are set.
func sign(value string) uint32 {
	hash := maphash.String(seed, value)
	return 1<<(hash&31) | 1<<(hash>>5&31) | 1<<(hash>>10&31) | 1<<(hash>>15&31)
}

// signatureOf returns the signature of a counter. All its names have the same key, or no key.
func signatureOf(list []Name) (signature uint32) {
	for _, value := range KeyOf(list).All() {
		signature |= sign(value)
	}
	return signature
}

// KeyOf returns the key in a counter's names. It is empty unless the counter was reported in one of their periods.
func KeyOf(list []Name) Key {
	for _, n := range list {
		if key := n.Key(); key != "" {
			return key
		}
	}
	return ""
}
