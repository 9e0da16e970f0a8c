package proxy

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"

	"golang.org/x/net/http2"
)

// maxFrameSize is the smallest value that HTTP/2 allows for the maximum size of a frame.
const maxFrameSize = 16 << 10

// A smallFrames is a connection to an application that speaks HTTP/2. It lowers the size of frames that the application
// allows in its first SETTINGS. The transport keeps a buffer of that size, up to 512 KiB, for each body, and has no
// option for less. A server of net/http allows 1 MiB.
type smallFrames struct {
	net.Conn
	in io.Reader // in yields the changed SETTINGS, and then the rest of the connection. It is nil before the first Read.
}

// Read implements [net.Conn].
func (c *smallFrames) Read(p []byte) (int, error) {
	if c.in == nil {
		c.in = io.MultiReader(bytes.NewReader(c.readSettings()), c.Conn)
	}
	return c.in.Read(p)
}

// readSettings returns the first bytes of the connection. It leaves errors to the transport, which reads on.
func (c *smallFrames) readSettings() []byte {
	const settingSize = 6 // an ID of two bytes, and its value
	var read bytes.Buffer
	header, err := http2.ReadFrameHeader(io.TeeReader(c.Conn, &read))
	if err != nil || header.Type != http2.FrameSettings {
		return read.Bytes()
	}
	start := read.Len()
	io.CopyN(&read, c.Conn, int64(min(header.Length, maxFrameSize)))
	for rest := read.Bytes()[start:]; len(rest) >= settingSize; rest = rest[settingSize:] {
		if http2.SettingID(binary.BigEndian.Uint16(rest)) == http2.SettingMaxFrameSize {
			binary.BigEndian.PutUint32(rest[2:], maxFrameSize)
		}
	}
	return read.Bytes()
}
