package libraries

// The code for grpc-gateway 2, to which docs/grpc.md links. Copy it, register your services with newGatewayMux(), and set
// IP: visitorOf(ctx) in the interceptors' Caller. Keep the metadata gateway-visitor out of logs and replies: it has the secret.

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"fmt"
	"math"
	"net"
	"net/http"
	"strings"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

var gatewaySecret = rand.Text() // if the gateway is another process, give both the same secret

func visitorOf(ctx context.Context) string {
	for _, value := range metadata.ValueFromIncomingContext(ctx, "gateway-visitor") {
		ip, secret, _ := strings.Cut(value, " ")
		if secret != "" && subtle.ConstantTimeCompare([]byte(secret), []byte(gatewaySecret)) == 1 {
			return ip
		}
	}
	return "" // a direct caller counts by its own address
}

func newGatewayMux() *runtime.ServeMux {
	type headerKey struct{}
	addWait := func(ctx context.Context, err error) *status.Status {
		header, _ := ctx.Value(headerKey{}).(http.Header)
		for _, detail := range status.Convert(err).Details() {
			if wait, ok := detail.(*errdetails.RetryInfo); ok && header != nil {
				header.Set("Cache-Control", "no-store")
				header.Set("Retry-After", fmt.Sprintf("%.0f", math.Ceil(wait.RetryDelay.AsDuration().Seconds())))
			}
		}
		return status.Convert(err)
	}
	return runtime.NewServeMux(
		runtime.WithMetadata(func(_ context.Context, r *http.Request) metadata.MD {
			ip, _, _ := net.SplitHostPort(r.RemoteAddr) // behind a proxy, the address that it has seen
			return metadata.Pairs("gateway-visitor", ip+" "+gatewaySecret)
		}),
		runtime.WithMiddlewares(func(next runtime.HandlerFunc) runtime.HandlerFunc {
			return func(w http.ResponseWriter, r *http.Request, params map[string]string) {
				next(w, r.WithContext(context.WithValue(r.Context(), headerKey{}, w.Header())), params)
			}
		}),
		runtime.WithStreamErrorHandler(addWait),
		runtime.WithErrorHandler(func(ctx context.Context, mux *runtime.ServeMux, m runtime.Marshaler, w http.ResponseWriter, r *http.Request, err error) {
			addWait(ctx, err)
			runtime.DefaultHTTPErrorHandler(ctx, mux, m, w, r, err)
		}),
	)
}
