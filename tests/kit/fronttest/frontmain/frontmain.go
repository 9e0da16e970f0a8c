// Package frontmain is the TestMain of the packages that use fronttest.
package frontmain

import (
	"log/slog"
	"testing"

	"go.uber.org/goleak"

	"weir/httpfront"
	"weir/policy/file"
	"weir/ring"
	"weir/tests/kit/fronttest"
)

// Run runs the tests, and fails if a goroutine is left after them. It takes the path of httpfront/openapi.yaml.
func Run(m *testing.M, openAPIFile string) {
	fronttest.Build, fronttest.OpenAPIFile = build, openAPIFile
	goleak.VerifyTestMain(m)
}

func build(n *fronttest.Node, s fronttest.Setup, log *slog.Logger) fronttest.Front {
	return httpfront.New(httpfront.Config{
		Limiter:        n.Limiter,
		Cluster:        n.Cluster,
		Label:          "test",
		Self:           func() ring.Member { return fronttest.Member(s.Name, ring.Active) },
		Now:            n.Clock.Now,
		Log:            log,
		MaxConnections: s.Connections,
		Queue:          s.Queue,
		Tokens:         &n.Tokens,
		ForwardAuth:    s.ForwardAuth,
		AdminHosts:     []string{s.Name, "admin.test"},
		ReloadPolicy:   func() ([]file.Problem, error) { return n.ReloadPolicy() },
	})
}
