package clients

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

// The commands of docs/api.md generate the clients. Programs in testdata/generated use them.
func TestGeneratedClientsGetTypedDecisions(t *testing.T) {
	effort.Gate(t)
	needsJavaScript(t)
	t.Parallel()
	commands := generatorCommands(t)
	folder := t.TempDir()
	if err := os.CopyFS(folder, os.DirFS("testdata/generated")); err != nil {
		t.Fatal(err)
	}
	l := nodetest.NewLoopback(t)
	nodetest.Run(t, nil, l.Flags(1, "--policy", alsoAsShop(t, folder))...).AwaitReady()
	url := "http://" + l.At(1, 8080)

	for _, client := range []struct{ tool, run string }{
		{"oapi-codegen", "go run . " + url},
		{"ogen", "go run . " + url},
		{"openapi-typescript", "npx tsc && node main.js " + url},
	} {
		t.Run(client.tool, func(t *testing.T) {
			t.Parallel()
			in := filepath.Join(folder, client.tool)
			if client.tool == "openapi-typescript" {
				shell(t, in, "npm ci --prefer-offline --no-audit --no-fund")
			}
			for _, command := range commands {
				if strings.Contains(command, client.tool+"@") {
					shell(t, in, strings.ReplaceAll(command, "http://127.0.0.1:8080", url))
				}
			}
			const want = "allowed\nrefused 429 user RATE_LIMITED\nerror 400 route\n"
			same(t, "decisions", shell(t, in, client.run), want)
			same(t, "decisions in a namespace", shell(t, in, client.run+"/ns/shop"), want)
		})
	}
}

// Each program gets a host other than the document's, and a token. It takes three times under a limit of two,
// and sends a refund, a check and an allowance.
func TestGeneratedClientsOfOpenAPIGeneratorAskTheirHost(t *testing.T) {
	effort.Gate(t)
	needs(t, "java", "mvn")
	t.Parallel()
	folder := t.TempDir()
	if err := os.CopyFS(folder, os.DirFS("testdata/generated/openapi-generator")); err != nil {
		t.Fatal(err)
	}
	l := nodetest.NewLoopback(t)
	nodetest.Run(t, nil, l.Flags(1, "--policy", alsoAsShop(t, folder), "--tokens-file", tokensOfTests(t))...).AwaitReady()
	url := "http://" + l.At(1, 8080)
	quickly := "export JAVA_TOOL_OPTIONS=\"$JAVA_TOOL_OPTIONS " + strings.Join(quickJVM, " ") + "\"; "
	commands := generatorCommands(t)
	commandWith := func(part string) string {
		return quickly + commands[slices.IndexFunc(commands, func(c string) bool { return strings.Contains(c, part) })]
	}
	shell(t, folder, commandWith("mvn "))

	// A client that ignores its host must not reach a node of the developer. So the document names a closed port of this test.
	_, document := nodetest.Get(t, url+"/openapi.json")
	saved := tempFile(t, "openapi.json", strings.ReplaceAll(document, "//127.0.0.1:", "//"+l.Host(2)+":"))
	local := strings.NewReplacer("http://127.0.0.1:8080/openapi.json", saved, "-jar ", "-jar ../")

	for _, client := range []struct{ language, program, build, run string }{
		{"php", "php", "", "php main.php"},
		{"ruby", "ruby", "", "ruby -I weir/lib main.rb"},
		{"python", "pip3", "pip3 install -q --no-compile --target lib -r weir/requirements.txt", "PYTHONPATH=weir:lib python3 main.py"},
		{
			"java", "javac", "mvn -B -q -f weir compile dependency:copy-dependencies -DincludeScope=compile",
			"java -cp 'weir/target/classes:weir/target/dependency/*' Main.java",
		},
	} {
		t.Run(client.language, func(t *testing.T) {
			needs(t, client.program)
			t.Parallel()
			in := filepath.Join(folder, client.language)
			shell(t, in, local.Replace(commandWith("-g "+client.language)))
			shell(t, in, quickly+client.build)
			const want = "allowed\nallowed\nrefused 429 user RATE_LIMITED\nrefund 1\ncheck 4\nallowance 2\n"
			same(t, "answers", shell(t, in, quickly+client.run+" "+url+" "+nodetest.DecideToken), want)
			same(t, "answers in a namespace", shell(t, in, quickly+client.run+" "+url+"/ns/shop "+nodetest.DecideToken), want)
		})
	}
}

// alsoAsShop returns a folder of policies, in which a directory's policy.yaml is both the default namespace and the shop.
func alsoAsShop(t *testing.T, dir string) string {
	policies := t.TempDir()
	for _, name := range []string{"default.yaml", "shop.yaml"} {
		putFile(t, filepath.Join(policies, name), nodetest.ReadFile(t, filepath.Join(dir, "policy.yaml")))
	}
	return policies
}

// generatorCommands returns the commands of docs/api.md that generate clients.
func generatorCommands(t *testing.T) (commands []string) {
	_, blocks := nodetest.ReadPage(t, "../../docs/api.md")
	for _, block := range blocks {
		if block.Language == "bash" {
			commands = append(commands, splitLines(strings.ReplaceAll(block.Text, "\\\n", ""))...)
		}
	}
	return commands
}
