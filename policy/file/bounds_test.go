package file_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/policy"
	"weir/policy/file"
)

func TestHugeFileIsNotRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "huge.yaml")
	if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Truncate(path, 2<<30)); err != nil {
		t.Fatal(err)
	}
	_, policyErr := file.Read(path)
	_, domainsErr := file.ReadDomains(filepath.Dir(path))
	if want := path + ":1: the file is too large; write at most 4194304 bytes"; fmt.Sprint(policyErr) != want || fmt.Sprint(domainsErr) != want {
		t.Errorf("got %v and %v, want %s", policyErr, domainsErr, want)
	}
}

func TestNestingAndAliasesAreBounded(t *testing.T) {
	doubling := "x-0: &a0 " + strings.Repeat("a", 4000) + "\n"
	for i := range 40 {
		doubling += fmt.Sprintf("x-%d: &a%[1]d [*a%d, *a%[2]d]\n", i+1, i)
	}
	for source, want := range map[string]string{
		strings.Repeat("[", 50_000):  "nested too deeply",
		strings.Repeat("- ", 50_000): "nested too deeply",
		strings.Repeat("- ", 300):    "nested too deeply",
		"a: &a {<<: *a}":             "contains itself",
		strings.Repeat("a,", 1<<20):  "too many values",
		doubling:                     "too many values",
	} {
		if got := refused(t, source); len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("%.20q as a policy: %s", source, got)
		}
		if got := describeDomains(source); !strings.Contains(got, want) {
			t.Errorf("%.20q as a domain: %s", source, got)
		}
	}
}

// nestedAliases returns fields in which each of some levels has twice as many values as the one before it.
func nestedAliases(levels int) string {
	text := "x-0: &a0 [a]\n"
	for i := range levels {
		text += fmt.Sprintf("x-%d: &a%[1]d [*a%d, *a%[2]d]\n", i+1, i)
	}
	return text
}

// expectNoExpansion fails if read allocates so often that it must have expanded the aliases of [nestedAliases].
func expectNoExpansion(t *testing.T, what string, read func()) {
	t.Helper()
	if allocations := testing.AllocsPerRun(1, read); allocations > 50_000 {
		t.Errorf("%s allocates %.0f times", what, allocations)
	}
}

func TestFileWithTooManyValuesIsRefusedBeforeItIsExpanded(t *testing.T) {
	const tooMany = ": the file has too many values, alone or with the others of its directory; shorten it, or use fewer aliases"
	source := []byte(nestedAliases(40))
	expectNoExpansion(t, "a policy", func() {
		_, _, err := file.Parse("p", source)
		expectText(t, "a policy", fmt.Sprint(err), "p:19"+tooMany)
	})
	expectNoExpansion(t, "a domain", func() {
		_, _, err := file.ParseDomains(new(policy.Policy), map[string][]byte{"a": source, "b": source})
		expectText(t, "a domain", fmt.Sprint(err), "a:19"+tooMany)
	})
}

func TestKindOfAFileIsFoundWithoutExpandingIt(t *testing.T) {
	for fields, want := range map[string]bool{
		"'domain': version\n":                            true,
		"'version': 1\ndomain: shop\n":                   false,
		"<<: {domain: shop}\n":                           true,
		"x: &x {version: 1}\n<<: [{domain: shop}, *x]\n": false,
		"<<: &self {<<: *self, domain: shop}\n":          true,
	} {
		source := []byte(fields + nestedAliases(16))
		expectNoExpansion(t, fields, func() {
			if got := file.IsDomain(source); got != want {
				t.Errorf("IsDomain is %t for %q", got, fields)
			}
		})
	}
}

func TestOnlyShownErrorsSearchForABucket(t *testing.T) {
	var buckets, routes strings.Builder
	for i := range 100 {
		fmt.Fprintf(&buckets, "  orders%d: {limit: 1, window: 1s}\n", i)
		fmt.Fprintf(&routes, "  GET /%d: [ordrs%[1]d]\n", i)
	}
	_, _, err := file.Parse("p.yaml", []byte("version: 1\nbuckets:\n"+buckets.String()+"routes:\n"+routes.String()))
	list, _ := errors.AsType[file.Errors](err)
	if len(list) != 100 || !strings.HasSuffix(list[19].Text, "did you mean orders19?") || strings.Contains(list[20].Text, "did you mean") {
		t.Errorf("got %v", err)
	}
}

func TestItemsCountWithAnyLineBreak(t *testing.T) {
	for _, item := range []string{"-\r", "a:\r", "a:\t\n", "-\u0085", "a:\nb: \n"} {
		source := "@" + strings.Repeat(item, 550_000) // the library would refuse the first byte
		if got := describeDomains(source); !strings.Contains(got, "too many values") {
			t.Errorf("%q: %s", item, got)
		}
	}
}

func TestFilesOfADirectoryShareTheBounds(t *testing.T) {
	long, children := strings.Repeat("a", 100_000), ""
	for i := range 200 {
		children += fmt.Sprintf("{key: k%d},", i)
	}
	for name, descriptor := range map[string]string{
		"aliases": "{key: a, metadata: {a: [&a " + long + strings.Repeat(", *a", 100) + "]}}",
		"items":   "{key: '" + strings.Repeat(",", 300_000) + "'}",
		"labels":  "{key: " + long + ", descriptors: [" + children + "]}",
	} {
		files := map[string][]byte{}
		for _, domain := range []string{"a", "b", "c"} {
			files[domain] = []byte("{domain: " + domain + ", descriptors: [" + descriptor + "]}")
		}
		_, _, err := file.ParseDomains(new(policy.Policy), files)
		if list, _ := errors.AsType[file.Errors](err); len(list) != 1 || list[0].File != "b" {
			t.Errorf("%s: got %v, want one error in b", name, err)
		}
	}
}

func TestSyntaxErrorInALargeFileHasItsLine(t *testing.T) {
	padding := strings.Repeat("\n", 300_000)
	_, _, err := file.Parse("p", []byte("version: 1"+padding+"a: [b]]\nc: d\ne: f\n"+padding))
	if list, _ := errors.AsType[file.Errors](err); len(list) != 1 || list[0].Line < 300_001 || list[0].Line > 300_002 {
		t.Errorf("got %v, want line 300001 or the next", err)
	}
}
