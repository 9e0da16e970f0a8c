//go:build race

package socket

import "syscall"

// The race detector does not see raw system calls, so builds with it use the ordinary ones.

func read(fd uintptr, b []byte) (int, error)  { return syscall.Read(int(fd), b) }
func write(fd uintptr, b []byte) (int, error) { return syscall.Write(int(fd), b) }
