//go:build unix

package replay

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"
)

// BenchmarkRun replays 200 requests a second from 10,000 callers. CPU time is that of all threads.
// The live heap is that at the last line.
func BenchmarkRun(b *testing.B) {
	opts := options(b, `
global: {limit: 50, window: 1s}
buckets: {user: {limit: 100, window: 1m}, login: {limit: 5, window: 15m, key: [ip64]}}
routes: {GET /login: [login], GET /search: [user], "GET /orders/:id": [user], "*": [user]}`)
	for _, format := range []string{"combined", "envoy", "caddy"} {
		for _, n := range []int64{progressEvery, 10 * progressEvery} {
			b.Run(fmt.Sprint(format, "/", n), func(b *testing.B) {
				var memory runtime.MemStats
				opts.Progress = func(requests int64, _ time.Time) {
					if requests == n {
						runtime.GC()
						runtime.ReadMemStats(&memory)
					}
				}
				file := writeLog(b, format, n)
				start := cpuTime()
				for b.Loop() {
					file.Seek(0, 0)
					if r, err := Run([]Log{{format, file}}, opts); err != nil || r.Counted != n {
						b.Fatal(r, err)
					}
				}
				b.ReportMetric(float64(n)*float64(b.N)/(cpuTime()-start).Seconds(), "lines/cpu-s")
				b.ReportMetric(float64(n)*float64(b.N)/b.Elapsed().Seconds(), "lines/s")
				b.ReportMetric(float64(memory.HeapAlloc)/1e6, "live-MB")
			})
		}
	}
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func writeLog(b *testing.B, format string, lines int64) *os.File {
	file, err := os.Create(filepath.Join(b.TempDir(), "log"))
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { file.Close() })
	w, random := bufio.NewWriter(file), rand.New(rand.NewPCG(1, 2))
	defer w.Flush()
	caddy := strings.NewReplacer("1767225600.1234567", "%.6f", "192.0.2.1", "%s", `"/a"`, "%q").Replace(caddyLine) + "\n"
	for i := range lines {
		at := epoch.Add(time.Duration(5*i+random.Int64N(20)) * time.Millisecond)
		address := fmt.Sprintf("10.0.%d.%d", random.IntN(100), random.IntN(100))
		path := fmt.Sprint([]string{"/login?n=", "/search?q=", "/orders/", "/other/"}[random.IntN(4)], i)
		switch format {
		case "combined":
			fmt.Fprintf(w, `%s - - [%s] "GET %s HTTP/1.1" 200 512 "https://example.org/" "Mozilla/5.0 (X11; Linux x86_64)"`+"\n", address, at.Format("02/Jan/2006:15:04:05 -0700"), path)
		case "envoy":
			fmt.Fprintf(w, `[%s] "GET %s HTTP/1.1" 200 - 0 512 9 8 %q "curl/8.5.0" "%036d" "example.org" "10.1.0.1:80"`+"\n", at.Format(time.RFC3339Nano), path, address, i)
		case "caddy":
			fmt.Fprintf(w, caddy, float64(at.UnixMilli())/1000, address, path)
		}
	}
	return file
}
