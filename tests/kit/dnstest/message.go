package dnstest

import (
	"encoding/binary"
	"net/netip"
)

// These numbers are from RFC 1035, and typeAAAA is from RFC 3596.
const (
	headerSize = 12

	typeA         = 1
	typeAAAA      = 28
	classInternet = 1

	codeSuccess  = 0
	codeServFail = 2
	codeNXDomain = 3

	replyFlags      = 0x8580              // an authoritative response, with recursion desired and available
	nameOfQuestion  = 0xc000 | headerSize // a compressed name that points to the one in the question
	maxLabel        = 63
	typeAndClassLen = 4
)

// A query is a message with one question.
type query struct {
	id         uint16
	name       string
	recordType uint16
	// question has the bytes of the question, which the reply repeats.
	question []byte
}

// parseQuery reports whether a packet is a query. The result refers to the packet's bytes.
func parseQuery(packet []byte) (q query, ok bool) {
	if len(packet) < headerSize || binary.BigEndian.Uint16(packet[4:]) != 1 {
		return q, false
	}
	q.id = binary.BigEndian.Uint16(packet)
	at := headerSize
	for at < len(packet) && packet[at] != 0 {
		length := int(packet[at])
		next := at + 1 + length
		if length > maxLabel || next > len(packet) {
			return q, false
		}
		q.name += string(packet[at+1:next]) + "."
		at = next
	}
	end := at + 1 + typeAndClassLen
	if end > len(packet) {
		return q, false
	}
	q.recordType = binary.BigEndian.Uint16(packet[at+1:])
	q.question = packet[headerSize:end]
	return q, true
}

// reply returns a response with those addresses that the query asks for. Records have a TTL of 0, so that no resolver keeps them.
func (q query) reply(code uint16, addresses []netip.Addr) []byte {
	var records []byte
	var count uint16
	for _, ip := range addresses {
		if typeOf(ip) != q.recordType {
			continue
		}
		records = appendWords(records, nameOfQuestion, q.recordType, classInternet, 0, 0, uint16(ip.BitLen()/8))
		records = append(records, ip.AsSlice()...)
		count++
	}
	message := appendWords(nil, q.id, replyFlags|code, 1, count, 0, 0)
	message = append(message, q.question...)
	return append(message, records...)
}

func typeOf(ip netip.Addr) uint16 {
	if ip.Is4() {
		return typeA
	}
	return typeAAAA
}

func appendWords(to []byte, words ...uint16) []byte {
	for _, word := range words {
		to = binary.BigEndian.AppendUint16(to, word)
	}
	return to
}
