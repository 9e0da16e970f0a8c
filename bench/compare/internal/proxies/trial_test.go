package proxies

import (
	"testing"

	"github.com/valyala/fasthttp"
)

func TestAPICountsCallsForWeirApartFromTheLoad(t *testing.T) {
	var api emptyAPI
	for _, uri := range []string{byAddress.url(), byKey.url(), honest.url(), bystander.url(), "/v1/forward-auth?refusal=403", "/readyz"} {
		var request fasthttp.RequestCtx
		request.Request.SetRequestURI(uri)
		api.serve(&request)
	}
	if passed := api.passed.Load(); passed != 3 {
		t.Errorf("%d requests passed, want 3", passed)
	}
	if strays := api.strays.Load(); strays != 2 {
		t.Errorf("%d calls strayed, want 2", strays)
	}
}
