package cli

import (
	"cmp"
	"log/slog"
	"strings"

	"weir/policy"
	"weir/policy/file"
)

// logStart logs the first line: what starts, with which limits, and which features are on.
func (f *serveFlags) logStart(log *slog.Logger, rules *policy.Policy, traces bool) {
	var on []string
	for _, feature := range []struct {
		name string
		on   bool
	}{
		{"TLS", f.TLSCert != ""},
		{"TLS between nodes", f.TLSCA != ""},
		{"secret", f.SecretFile != ""},
		{"tokens", f.TokensFile != ""},
		{"snapshot", f.Snapshot != ""},
		{"forward-auth", f.ForwardAuth},
		{"envoy", f.Envoy != ""},
		{"traces", traces},
		{"webhook", f.Webhook != ""},
	} {
		if feature.on {
			on = append(on, feature.name)
		}
	}
	attributes := []any{
		"version", versionText(),
		"policy", cmp.Or(f.Policy, "built-in"),
		"hash", rules.Hash(),
		"seeds", cmp.Or(strings.Join(f.Join, ","), "none"),
		"on", cmp.Or(strings.Join(on, ", "), "no optional features, such as TLS or snapshots"),
	}
	if f.Replicas == 0 {
		attributes = append(attributes, "replicas", 0)
	}
	log.Info("starting", attributes...)
}

func (f *serveFlags) usesBuiltInPolicy() bool { return f.Policy == "" && f.EnvoyConfig == "" }

// logAdvice logs that the node runs the built-in policy, if it does, and how to replace that.
func (f *serveFlags) logAdvice(log *slog.Logger) {
	if f.usesBuiltInPolicy() {
		log.Info("without --policy, this node runs the built-in limits of a chat API; to start your own: weir policy init > limits.yaml && weir --policy limits.yaml")
	}
}

// logWarnings logs settings that are valid but probably not what the operator wants.
func (f *serveFlags) logWarnings(log *slog.Logger, policy []file.Problem) {
	logPolicyWarnings(log, policy)
	if f.usesBuiltInPolicy() && reachable(f.HTTP) {
		log.Warn("the built-in policy has the limits of a chat API; write your own and name it with --policy")
	}
	if f.Envoy != "" && f.EnvoyNoToken && reachable(f.Envoy) {
		log.Warn("every machine that reaches --envoy may spend and refill its limits; let only gateways reach it, or require tokens", "address", f.Envoy)
	}
	if f.ForwardAuthNoToken && reachable(f.HTTP) {
		log.Warn("every machine that reaches --http may spend limits through /v1/forward-auth; let only gateways and API servers reach it", "address", f.HTTP)
	}
	var open []string
	for _, l := range f.listeners() {
		if l.open() {
			open = append(open, "--"+l.flag+" "+l.address)
		}
	}
	if len(open) > 0 {
		log.Warn("other machines can reach unprotected ports, as --insecure allows", "addresses", strings.Join(open, ", "))
	}
}

func logPolicyWarnings(log *slog.Logger, all []file.Problem) {
	if len(all) > 0 {
		log.Warn("the policy has warnings; weir policy check lists them", "file", all[0].File, "warnings", len(all), "first", all[0].Text)
	}
}
