package proxy

import (
	"bytes"
	"io"
	"net"
	"strings"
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

func TestApplicationMaySendOnlySmallFrames(t *testing.T) {
	t.Parallel()
	allowed := make(chan uint32, 1)
	app := serveRaw(t, func(c *wire) {
		c.in.Discard(len(http2.ClientPreface))
		frame, _ := http2.NewFramer(c, c.in).ReadFrame()
		size, _ := frame.(*http2.SettingsFrame).Value(http2.SettingMaxFrameSize)
		select {
		case allowed <- size:
		default:
		}
	})
	startSite(t, generous, strings.Replace(app, "http", "h2c", 1)).open("GET /")
	same(t, "the size of a frame", <-allowed, 16<<10)
}
