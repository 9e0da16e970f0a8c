package load

import (
	"fmt"
	"time"
)

// Caller sends calls to a target, one at a time.
type Caller interface {
	// Call requests a decision about each key and sets its verdict. If inspect is set, it
	// parses the answer completely. The caller is usable again after an error.
	Call(keys []uint64, verdicts []Verdict, inspect bool) error
	Close() error
}

// finisher is a [Caller] with work after each call that is no part of its latency.
type finisher interface{ Finish() error }

// answerTimeout bounds one call.
const answerTimeout = 10 * time.Second

// HTTP returns a caller that keeps one connection to the address.
func (f Format) HTTP(address string, batch int) (Caller, error) {
	return f.Caller(Target{Address: address}, batch)
}

// Caller returns a caller that keeps one connection to the target.
func (f Format) Caller(target Target, batch int) (Caller, error) {
	f.Headers += target.Headers
	request, err := f.prepare(target.Address, batch)
	if err != nil {
		return nil, err
	}
	return &httpCaller{Connection: target.Connect(), format: f, request: request}, nil
}

type httpCaller struct {
	*Connection
	format  Format
	request *prepared
}

// Call implements Caller.
func (c *httpCaller) Call(keys []uint64, verdicts []Verdict, inspect bool) error {
	c.request.set(keys)
	if err := c.send(c.request.text); err != nil {
		return err
	}
	body := c.answer.Body()
	if err := c.format.Judge(c.answer.StatusCode(), body, verdicts); err != nil {
		return err
	}
	if inspect && c.format.Inspect != nil {
		if err := c.format.Inspect(body, verdicts); err != nil {
			return fmt.Errorf("an answer that does not hold: %w", err)
		}
	}
	return nil
}
