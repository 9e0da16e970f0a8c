package apitest

import (
	"bytes"
	"io"
	"net/http"
)

// Transport reports calls that differ from the document.
type Transport struct {
	Next     http.RoundTripper
	Document *Document
	Report   func(error)
}

// RoundTrip implements http.RoundTripper. It returns after reading the whole answer.
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := t.Next.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	answer, err := io.ReadAll(resp.Body)
	resp.Body.Close()
	resp.Body = io.NopCloser(io.MultiReader(bytes.NewReader(answer), bodyEnd{err}))
	if err != nil {
		return resp, nil // the caller gets the error when it reads the body
	}
	c := Call{Method: r.Method, Path: r.URL.Path, Status: resp.StatusCode, Header: resp.Header, Answer: answer}
	if r.GetBody != nil {
		body, err := r.GetBody()
		if err != nil {
			return nil, err
		}
		if c.Body, err = io.ReadAll(body); err != nil {
			return nil, err
		}
	}
	if err := t.Document.Check(c); err != nil {
		t.Report(err)
	}
	return resp, nil
}

// bodyEnd ends a body, with an error if there was one.
type bodyEnd struct{ err error }

func (e bodyEnd) Read([]byte) (int, error) {
	if e.err == nil {
		return 0, io.EOF
	}
	return 0, e.err
}

// CloseIdleConnections closes the idle connections of the next transport.
func (t *Transport) CloseIdleConnections() {
	if next, ok := t.Next.(interface{ CloseIdleConnections() }); ok {
		next.CloseIdleConnections()
	}
}
