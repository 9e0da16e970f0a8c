//go:build !linux

package relay

import "time"

func pause(d time.Duration) { time.Sleep(d) }
