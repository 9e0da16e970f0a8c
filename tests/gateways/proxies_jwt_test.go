package gateways

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/netip"
	"testing"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

const plansPolicy = `version: 1
buckets: {all: {limit: 3, window: 5h, flags: {PRO: 10}}}
routes: {"*": [all]}
`

const jwtSecret = "the secret that signs the tokens of this test"

var encodeForJWT = base64.RawURLEncoding.EncodeToString

// jwtFilter verifies a token, if the request has one, and copies its claims into weir's headers.
var jwtFilter = `http_filters:
                  - name: jwt
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.jwt_authn.v3.JwtAuthentication
                      rules: [{match: {prefix: /}, requires: {requires_any: {requirements: [{provider_name: own}, {allow_missing: {}}]}}}]
                      providers:
                        own:
                          local_jwks: {inline_string: '{"keys": [{"kty": "oct", "k": "` + encodeForJWT([]byte(jwtSecret)) + `"}]}'}
                          claim_to_headers:
                            - {claim_name: sub, header_name: x-weir-account}
                            - {claim_name: plans, header_name: x-weir-flags}`

// servedWithJWT returns how many of 12 requests are served with a token for the account, whose claim plans has that JSON.
func (p *proxied) servedWithJWT(account, plans string) string {
	signed := encodeForJWT([]byte(`{"alg":"HS256"}`)) + "." + encodeForJWT(fmt.Appendf(nil, `{"sub":%q,"plans":%s}`, account, plans))
	mac := hmac.New(sha256.New, []byte(jwtSecret))
	mac.Write([]byte(signed))
	return fmt.Sprint(p.count(12, http.StatusOK, 20, "/", "Authorization", "Bearer "+signed+"."+encodeForJWT(mac.Sum(nil))))
}

func (p *proxied) checkPlansOfJWT() {
	same(p.t, "a list", p.servedWithJWT("ann", `["PRO"]`), "10")
	same(p.t, "a longer list", p.servedWithJWT("bob", `["Büro?", "PRO", "x"]`), "10")
	same(p.t, "a string", p.servedWithJWT("cy", `"PRO"`), "10")
	same(p.t, "an empty list", p.servedWithJWT("di", `[]`), "3")
	same(p.t, "names that contain a plan", p.servedWithJWT("ed", `["a,PRO,b", "a PRO b"]`), "3")
}

func TestEnvoyPassesThePlansOfAJWTToForwardAuth(t *testing.T) {
	effort.Gate(t)
	t.Parallel()
	const trust = "forward_auth: {from: [127.0.0.1/32], identity_headers: [x-weir-account, x-weir-flags]}"
	startProxiedWith(t, proxyKinds()["envoy"], plansPolicy+trust, [][2]string{
		{"http_filters:", jwtFilter},
		{"{exact: accept-language}", "{exact: x-weir-account}, {exact: x-weir-flags}"},
	}).checkPlansOfJWT()
}

func TestEnvoyPassesThePlansOfAJWTToWeirProxy(t *testing.T) {
	effort.Gate(t)
	t.Parallel()
	for _, field := range []string{"flags", "scopes"} {
		t.Run(field, func(t *testing.T) {
			t.Parallel()
			line := behindOneProxy + " --header account=X-Weir-Account --header " + field + "=X-Weir-Flags"
			weir := netip.MustParseAddrPort(startWeirProxy(t, line, plansPolicy, startEchoAPI(t)))
			needs(t, "envoy")
			p := &proxied{t: t, net: nodetest.NewLoopback(t)}
			p.proxy = p.net.At(2, 8000)
			const forwardAuth = "                  - name: weir\n" // Envoy's filter, whose job weir proxy does here
			p.startProxy([]string{"envoy-ext-authz.yaml"}, envoyCommand, [][2]string{
				{"0.0.0.0", p.host(2)}, {envoyAddress("127.0.0.1", 3000), envoyAddress(weir.Addr().String(), int(weir.Port()))},
				{"http_filters:", jwtFilter},
				{forwardAuth, forwardAuth + "                    disabled: true\n"},
			})
			p.checkPlansOfJWT()
		})
	}
}
