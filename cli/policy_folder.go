package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"github.com/alecthomas/kong"

	"weir/cli/internal/console"
	"weir/cli/internal/replay"
	"weir/policy"
	"weir/policy/file"
)

// checkFolder is [checkFlags.Execute] for a folder of policies. It fails unless a node would load every file.
func (f *checkFlags) checkFolder(stdout, stderr io.Writer) (status int, err error) {
	if f.RoundTrips || f.OpenAPI != "" || len(f.BasePath) > 0 || len(f.Ignore) > 0 {
		return console.ExitUsage, errors.New("--round-trips and --openapi examine one application; name its file instead of the folder")
	}
	loaded, err := file.LoadPath(f.File, nil)
	if err != nil {
		fmt.Fprintln(stderr, err)
		return console.ExitUsage, nil
	}
	printWarnings(stderr, loaded.Warnings)
	for _, refusal := range loaded.Refused {
		fmt.Fprintln(stderr, refusal.Err)
	}
	if loaded.Refused != nil {
		return console.ExitUsage, nil
	}
	p := loaded.Policy
	files, routes := 0, 0
	for ns := range p.Namespaces() {
		printNotes(stderr, filepath.Join(f.File, cmp.Or(ns.Name, policy.DefaultNamespace)+".yaml"), p, ns)
		files++
		routes += len(ns.AllRoutes())
	}
	fmt.Fprintf(stdout, "%s: good: namespaces %d, buckets %d, routes %d, hash %s\n", f.File, files, len(p.Buckets), routes, p.Hash())
	if f.Buckets {
		return console.ExitOK, writeBuckets(stdout, p)
	}
	return console.ExitOK, nil
}

// singlePolicyRemedy is the remedy for a proxy that is given several policies.
const singlePolicyRemedy = "a proxy limits one application, so give it one file; " +
	"or run nodes with weir --policy FOLDER, and give the proxy --nodes http://HOST:PORT/ns/NAME"

// refuseRepeatedPolicy returns an error if the arguments have --policy twice, although the command takes only one.
func refuseRepeatedPolicy(ctx *kong.Context, command any) error {
	isPolicy := func(p *kong.Path) bool { return p.Flag != nil && p.Flag.Name == "policy" && !p.Flag.IsSlice() }
	first := slices.IndexFunc(ctx.Path, isPolicy)
	if first < 0 || !slices.ContainsFunc(ctx.Path[first+1:], isPolicy) {
		return nil
	}
	switch command.(type) {
	case *proxyFlags:
		return errors.New("--policy is given twice; " + singlePolicyRemedy)
	case *replay.Command:
		return errors.New("--policy is given twice; give one file, and another as --compare")
	}
	return errors.New("--policy is given twice; put the files into a folder, one of them as default.yaml, and give --policy FOLDER")
}
