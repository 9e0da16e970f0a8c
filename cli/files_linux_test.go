package cli

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
)

// withoutRoot runs weir in a thread for which the modes of files apply, also if root runs the test. It returns the errors.
func withoutRoot(args []string) string {
	said := make(chan string)
	go func() {
		runtime.LockOSThread()  // the thread ends with this goroutine
		syscall.Setfsuid(65534) // does nothing for other users than root
		var stdout, stderr strings.Builder
		run(args, &stdout, &stderr)
		said <- stderr.String()
	}()
	return <-said
}

func TestUnreadableCredentialsHaveARemedyThatFitsTheCommand(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0); err != nil {
		t.Fatal(err)
	}
	const (
		proxy  = "proxy --listen 127.0.0.1:0 --to http://127.0.0.1:1 --trusted-hops 0 --nodes 127.0.0.1:1 --when-away open"
		status = "status --admin 127.0.0.1:1"
		asRoot = "run the command as root, or as the user of the node"
	)
	for _, tt := range []struct{ command, flag, remedy string }{
		{proxy, "--token-file", "give a file that this user may read, with only a token of the role decide"},
		{proxy, "--ca", "give a copy that this user may read"},
		{status, "--token-file", asRoot},
		{status, "--ca", asRoot},
		{status, "--tls-cert", asRoot},
	} {
		got := withoutRoot(append(strings.Fields(tt.command), tt.flag, file))
		same(t, tt.command, got, "weir: "+tt.flag+": open "+file+": permission denied; "+tt.remedy+"\n")
	}
}
