//go:build !linux

package socket

import (
	"errors"
	"time"
)

func read(uintptr, []byte) (int, error)  { return 0, errors.ErrUnsupported }
func write(uintptr, []byte) (int, error) { return 0, errors.ErrUnsupported }

func sinceData(uintptr) time.Duration { return 0 }

func hasUnsent(uintptr) bool { return false }

func retransmitSoon(uintptr) {}

const peerHangUp = 0 // only Linux has such an event beside POLLHUP
