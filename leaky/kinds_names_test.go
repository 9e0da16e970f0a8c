package leaky_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weir/leaky"
	"weir/tests/kit/leakytest"
)

// mayName has the files outside leaky and shard that may name a kind, with the reason.
var mayName = map[string]string{
	"policy/rule.go":            "chooses among the kinds that drain",
	"policy/domain.go":          "counts the hits of descriptors in a short meter",
	"policy/limit.go":           "makes a check's window a meter",
	"policy/operation.go":       "gives each kind of an operation's rule its kind of bucket",
	"policy/operation_plan.go":  "applies the actions of operations",
	"policy/tries.go":           "counts the tries of a lockout in a quota",
	"policy/signature.go":       "knows which rules of operations share their words",
	"policy/file/operations.go": "reads the rules of operations",
	"limiter/operation.go":      "orders the rules of an operation",
}

// The kinds of an operation's rules, in package policy.
var ruleKinds = []string{"BucketRule", "CooldownRule", "CooldownStart", "AfterIssue", "QuotaRule", "LockoutRule", "Imposed"}

func TestPackagesAskTheTraitNotTheKind(t *testing.T) {
	const root = "../"
	skipped := []string{"leaky", "shard", "bench", "clients", "tests", "examples", "docs", ".git"}
	naming := map[string]bool{}
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		name := strings.TrimPrefix(filepath.ToSlash(path), root)
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains(skipped, name):
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go"), strings.HasSuffix(name, "_test.go"):
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, kind := range namedKinds(file) {
			naming[name] = true
			if mayName[name] == "" {
				t.Errorf("%s names %s; ask for a trait, or add one", name, kind)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for name := range mayName {
		if !naming[name] {
			t.Errorf("%s names no kind; remove it from mayName", name)
		}
	}
}

func namedKinds(file *ast.File) (names []string) {
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			if pkg, ok := n.X.(*ast.Ident); ok && isKind(pkg.Name, n.Sel.Name) {
				names = append(names, pkg.Name+"."+n.Sel.Name)
				return false
			}
		case *ast.Ident:
			if isKind(file.Name.Name, n.Name) {
				names = append(names, n.Name)
			}
		}
		return true
	})
	return names
}

func isKind(pkg, name string) bool {
	if pkg == "policy" {
		return slices.Contains(ruleKinds, name)
	}
	return pkg == "leaky" && slices.ContainsFunc(leakytest.AllKinds(), func(k *leaky.Traits) bool {
		return strings.EqualFold(name, strings.ReplaceAll(k.Name, "_", ""))
	})
}
