package admin

import (
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
)

// serveCmdline is pprof.Cmdline without the URL of the webhook, which may contain a secret.
func serveCmdline(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = io.WriteString(w, strings.Join(hideWebhook(os.Args), "\x00"))
}

func hideWebhook(args []string) []string {
	args = slices.Clone(args)
	for i, arg := range args {
		if strings.HasPrefix(arg, "--webhook=") {
			args[i] = "--webhook=hidden"
		} else if i > 0 && args[i-1] == "--webhook" {
			args[i] = "hidden"
		}
	}
	return args
}
