package deploy

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	core "k8s.io/api/core/v1"
)

func TestChartRefusesWrongNamespaces(t *testing.T) {
	for text, want := range map[string]string{
		"policies: {default: x}":                           "give default.yaml as the value policy",
		"policies: {shop.yaml: x}":                         "leave out .yaml",
		"policies: {Shop: x}":                              "lower-case",
		"policies: {my shop: x}":                           "lower-case",
		"policies: {" + strings.Repeat("x", 33) + ": x}":   "up to 32",
		"policies: {shop: {version: 1}}":                   "shop",
		"{policies: {shop: x}, envoyGateway: {policy: b}}": `policies has no entry "b"`,
	} {
		_, err := helm(t, "template", "weir", "helm", "--set=image.tag=1", values(t, text))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", text, err, want)
		}
	}
}

func TestOnlyTheFirstNamespaceRestartsPods(t *testing.T) {
	pods := func(flags ...string) string { return marshal(t, decode(t, template(t, flags...)).set.Spec.Template) }
	one := pods("--set=policies.shop=a")
	sameYAML(t, "with an edit and a further entry", decode(t, template(t, "--set=policies.shop=b,policies.blog=c")).set.Spec.Template, one)
	if one == pods() {
		t.Error("the first entry leaves the pods as they are")
	}
}

func TestRemovedNamespaceRendersNothing(t *testing.T) {
	sameYAML(t, "objects", template(t, "--set=policies.shop=null"), marshal(t, template(t)))
}

func TestEnvoyGatewayAsksInItsNamespace(t *testing.T) {
	objects := template(t, publicGateway, "--set=policies.shop=x", values(t, example(t, "{policy: shop}")))
	call := specOf(t, objects, "SecurityPolicy")["extAuth"].(map[string]any)["http"].(map[string]any)
	sameYAML(t, "path", call["path"], "/ns/shop/v1/forward-auth")
}

func TestKustomizeAgreesWithChartOnNamespaces(t *testing.T) {
	dir := copyFolder(t, false)
	optional := regexp.MustCompile(`(?m)^( *)# ?( *- (?:namespaces |\{name: weir-policies)|components:)`)
	for name, text := range map[string]string{
		"kustomization.yaml": optional.ReplaceAllString(string(readFile(t, "kubernetes/kustomization.yaml")), "$1$2"),
		"shop.yaml":          "the shop",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	chart, kustomized := template(t, "--set=policies.shop=the shop"), kustomize(t, dir)
	if got, want := decode(t, kustomized).essence(t), decode(t, chart).essence(t); got != want {
		t.Errorf("Kustomize has\n%s\nbut the chart has\n%s", got, want)
	}
	files := find[core.ConfigMap](t, chart, "ConfigMap", "weir-policies").Data
	sameYAML(t, "the folder", find[core.ConfigMap](t, kustomized, "ConfigMap", "weir-policies").Data, marshal(t, files))
}

// checkNamespaces installs the chart with one of weir's namespaces, and then adds and removes another, as docs/kubernetes.md says.
func (k *kubernetes) checkNamespaces(values string) {
	k.run("kubectl create namespace teams && kubectl config set-context --current --namespace teams")
	defer k.run("kubectl config set-context --current --namespace shop")
	secret := func(key string) string {
		return k.run(`kubectl get secret/a-weir -o go-template='{{index .data "` + key + `" | base64decode}}'`)
	}
	files := func() string {
		return k.run("kubectl get configmap/a-weir-policies -o go-template='{{range $name, $_ := .data}}{{$name}} {{end}}'")
	}

	k.runWithCheck("helm install a" + values + "--set replicas=0,policies.blog=x")
	tokens := secret("tokens")
	if token := secret("decide-blog-token"); len(token) != 43 || !strings.Contains(tokens, "\ndecide:blog "+token+"\n") {
		k.t.Errorf("the tokens file lacks the blog's token of %d bytes", len(token))
	}

	k.runWithCheck("helm upgrade a weir-chart.tgz --reuse-values --set policies.shop=x")
	sameYAML(k.t, "files", files(), `"blog.yaml default.yaml shop.yaml "`)
	k.run(strings.Replace(blockOf(k.t, "../kubernetes.md", "add-token"), "secret weir", "secret a-weir", 1))
	if token := secret("decide-shop-token"); len(token) != 64 || secret("tokens") != tokens+"\ndecide:shop "+token+"\n" {
		k.t.Errorf("the tokens file is not the old one with the shop's token of %d bytes", len(token))
	}

	k.runWithCheck("helm upgrade a weir-chart.tgz --reset-then-reuse-values --set policies.blog=null")
	sameYAML(k.t, "files", files(), `"default.yaml shop.yaml "`)
}

// blockOf returns the code block of a page that has this name after its language.
func blockOf(t *testing.T, page, name string) string {
	t.Helper()
	block := regexp.MustCompile("(?s)```\\w+ " + regexp.QuoteMeta(name) + "\n(.*?)```").FindSubmatch(readFile(t, page))
	if block == nil {
		t.Fatalf("%s has no block %s", page, name)
	}
	return string(block[1])
}
