package proxy

import (
	"bytes"
	"io"
	"net"
	"testing"

	"golang.org/x/net/http2"
)

func TestOnlyTheFrameSizeOfTheFirstSettingsChanges(t *testing.T) {
	t.Parallel()
	settings := func(frameSize uint32) string {
		var frame bytes.Buffer
		http2.NewFramer(&frame, nil).WriteSettings(
			http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 20},
			http2.Setting{ID: http2.SettingMaxFrameSize, Val: frameSize},
			http2.Setting{ID: http2.SettingMaxConcurrentStreams, Val: 50},
		)
		return frame.String()
	}
	large, small := settings(1<<20), settings(16<<10)
	const ofHTTP1 = "HTTP/1.1 400 Bad Request\r\n\r\n"
	for _, c := range []struct{ name, sent, want string }{
		{"two SETTINGS", large + large, small + large},
		{"an end within the header", large[:5], large[:5]},
		{"an end within the setting", large[:20], large[:20]},
		{"another protocol", ofHTTP1, ofHTTP1},
		{"nothing", "", ""},
	} {
		app, proxy := net.Pipe()
		go func() {
			defer app.Close()
			for i := range len(c.sent) {
				io.WriteString(app, c.sent[i:i+1])
			}
		}()
		got, err := io.ReadAll(&smallFrames{Conn: proxy})
		must(t, err)
		same(t, c.name, string(got), c.want)
	}
}
