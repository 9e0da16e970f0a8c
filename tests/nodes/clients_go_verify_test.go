package nodes

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	weir "weir/clients/go"
	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

func TestGoClientVerifiesProtectedNode(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	loopback, credentials := nodetest.NewLoopback(t), nodetest.NewCredentials(t)
	nodetest.Run(t, nil, loopback.Flags(1, credentials.Flags(true)...)...).AwaitReady()
	for _, c := range []struct{ scheme, token, remedy string }{
		{"https", nodetest.DecideToken, ""},
		{"https", "", "set Config.Token"},
		{"https", nodetest.MetricsToken, "set Config.Token"},
		{"http", nodetest.DecideToken, "must begin with https://"},
	} {
		config := weir.Config{Nodes: []string{c.scheme + "://" + loopback.At(1, 8080)}, Token: c.token, WhenAway: weir.Open, Timeout: time.Minute}
		config.TLS = credentials.Client(credentials.CA).Transport.(*http.Transport).TLSClientConfig
		config.TLS.ServerName = "weir.test"
		client, err := weir.New(config)
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		err = client.Verify(t.Context())
		if (err == nil) != (c.remedy == "") || err != nil && !(errors.Is(err, weir.ErrSetup) && strings.Contains(err.Error(), c.remedy)) {
			t.Errorf("%v: %v", c, err)
		}
	}
}
