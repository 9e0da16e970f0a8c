package rpc

import (
	"context"
	"errors"
)

// Code is the kind of an error. It is an error too, so that
// errors.Is(err, rpc.CodeOverloaded) works.
type Code uint8

const (
	// CodeInvalid says that a request or a frame makes no sense.
	CodeInvalid Code = iota + 1
	// CodeRefused says that the nodes have different protocols or secrets.
	CodeRefused
	// CodeWrongPeer says that another node, or another run of it, has the address.
	CodeWrongPeer
	// CodeUnavailable says that there is no connection, or that it was lost before the reply.
	CodeUnavailable
	// CodeOverloaded says that too many calls or bytes are waiting already.
	CodeOverloaded
	// CodeTimeout says that the deadline has passed. The error wraps context.DeadlineExceeded.
	CodeTimeout
	// CodeCanceled says that the caller gave up. The error wraps context.Canceled.
	CodeCanceled
	// CodeInternal says that the peer's handler failed.
	CodeInternal

	lastCode = CodeInternal
)

var codeNames = [lastCode + 1]string{"none", "invalid", "refused", "wrong_peer", "unavailable", "overloaded", "timeout", "canceled", "internal"}

// Codes returns all codes, for collectors of Stats.
func Codes() (all []Code) {
	for c := CodeInvalid; c <= lastCode; c++ {
		all = append(all, c)
	}
	return all
}

// String returns the code's name in metrics.
func (c Code) String() string { return codeNames[c] }

// Error implements error.
func (c Code) Error() string { return "rpc: " + c.String() }

// Error is the error of a call. A Handler returns it to choose the code and text that its
// caller receives. Do not change an Error after returning it: callers may share it.
type Error struct {
	// Code is the kind of failure, such as a timeout or a lost connection.
	Code Code
	// Text describes the failure for operators. It may be empty.
	Text string
	Peer string // Peer is the name of the other node. A handler leaves it empty.
	Sent bool   // Sent says that the peer may have received the request, and decided it.
	Err  error  // Err is the cause, or nil.
}

func (e *Error) Error() string {
	s := "rpc: "
	if e.Peer != "" {
		s += e.Peer + ": "
	}
	s += e.Code.String()
	if e.Text != "" {
		s += ": " + e.Text
	}
	if e.Err != nil {
		s += ": " + e.Err.Error()
	}
	return s
}

// Is reports whether target is the error's Code.
func (e *Error) Is(target error) bool { return target == error(e.Code) }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// CodeOf returns the code of an error of this package, CodeInternal for any other error,
// and 0 for nil.
func CodeOf(err error) Code {
	if err == nil {
		return 0
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return CodeInternal
}

// ended returns the error of a call whose context has ended, or whose timeout is over.
func ended(ctx context.Context, peer string, sent bool) *Error {
	e := &Error{Code: CodeTimeout, Peer: peer, Sent: sent, Err: context.DeadlineExceeded}
	if errors.Is(ctx.Err(), context.Canceled) {
		e.Code, e.Err = CodeCanceled, ctx.Err()
	}
	return e
}
