package weir

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strconv"
)

// readResponse reads the response to the call from a connection, and returns it with its body.
func (c *call) readResponse(in *bufio.Reader) (resp *http.Response, text []byte, err error) {
	if _, err := in.Peek(1); err == io.EOF {
		return nil, nil, io.ErrUnexpectedEOF
	} else if err != nil {
		return nil, nil, err
	}
	buffered, _ := in.Peek(in.Buffered())
	if head, ok := parseUsualHead(buffered); ok && head.length <= maxAnswer*c.size {
		in.Discard(head.size)
		c.hints = head.hints
		c.answer.Reset()
		c.answer.Grow(head.length)
		text = c.answer.AvailableBuffer()[:head.length]
		_, err = io.ReadFull(in, text)
		return usualResponse, text, err
	}
	for err == nil && (resp == nil || resp.StatusCode < http.StatusOK) {
		resp, err = http.ReadResponse(in, nil)
	}
	if err == nil {
		text, err = c.readBody(resp)
	}
	return resp, text, err
}

// readBody reads the body and the hints of the response to the call.
func (c *call) readBody(resp *http.Response) ([]byte, error) {
	c.hints = hintHeaders{resp.Header.Get("Weir-Hop"), resp.Header.Get("Weir-Shared")}
	limit := maxAnswer * c.size
	text := c.answer
	text.Reset()
	text.Grow(int(min(max(resp.ContentLength, 0), int64(limit))) + bytes.MinRead) // so that ReadFrom does not grow it again
	if _, err := text.ReadFrom(io.LimitReader(resp.Body, int64(limit)+1)); err != nil {
		return nil, err
	}
	if text.Len() > limit {
		return nil, fmt.Errorf("more than %d bytes", limit)
	}
	return text.Bytes(), nil
}

// usualHead is the head of a 200 that has only the headers that nodes send, in their spelling. All others are
// left to net/http, which makes a map of the headers.
type usualHead struct {
	size   int // size is the length of the head in bytes, with the empty line.
	length int // length is that of the body.
	hints  hintHeaders
}

// usualResponse stands for each response with a usualHead. It must not be changed.
var usualResponse = &http.Response{Status: "200 OK", StatusCode: http.StatusOK}

// parseUsualHead reports whether the text begins with a whole usual head.
func parseUsualHead(text []byte) (head usualHead, ok bool) {
	rest, ok := bytes.CutPrefix(text, []byte("HTTP/1.1 200 OK\r\n"))
	for head.length = -1; ok; {
		var line []byte
		if line, rest, ok = bytes.Cut(rest, []byte("\r\n")); ok && len(line) == 0 {
			head.size = len(text) - len(rest)
			return head, head.length >= 0
		}
		ok = ok && head.add(line)
	}
	return head, false
}

// add reads a header, and reports whether it is a usual one.
func (h *usualHead) add(line []byte) bool {
	name, value, _ := bytes.Cut(line, []byte(": "))
	if len(value) == 0 || value[0] == ' ' || value[len(value)-1] == ' ' {
		return false
	}
	for _, c := range value {
		if c < ' ' || c > '~' {
			return false
		}
	}
	switch string(name) {
	case "Content-Type", "Date", "Vary":
	case "Content-Length":
		length, err := strconv.ParseUint(string(value), 10, 31)
		if err != nil || h.length >= 0 {
			return false
		}
		h.length = int(length)
	case "Weir-Hop":
		return setOnce(&h.hints.hop, value)
	case "Weir-Shared":
		return setOnce(&h.hints.shared, value)
	default:
		return false
	}
	return true
}

func setOnce(field *string, value []byte) (wasEmpty bool) {
	wasEmpty, *field = *field == "", string(value)
	return wasEmpty
}
