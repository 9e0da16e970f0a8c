package file_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"weir/policy"
	"weir/policy/file"
)

func TestLimitsOfADayOrMoreAreLong(t *testing.T) {
	for rules, want := range map[string]string{
		"buckets: {b: {limit: 5, window: 30d}}":                                      "b",
		"buckets: {b: {limit: 5, window: 1d, burst: 1}}":                             "b",
		"buckets: {b: {limit: 5, window: 1h, burst: 500}}":                           "b", // its burst drains in 100 hours
		"buckets: {b: {limit: 5, period: day}}":                                      "b",
		"buckets: {b: {limit: 5, window: 1m, block_for: [1h, 7d]}}":                  "b",
		"buckets: {b: {limit: 5, window: 1m, flags: {PRO: {limit: 9, window: 1d}}}}": "b",
		"buckets: {b: {limit: 5, hold: 1m, block_for: 1d}}":                          "b",
		"global: {limit: 5, window: 1d}":                                             "global",
		"allowances: {o: {r: {kind: quota, key: account, limit: 3, window: 30d}}}":   "o/r",
		"buckets: {b: {limit: 5, window: 23h, block_for: 23h}}":                      "",
		"buckets: {b: {limit: 5, window: 1m, flags: {PRO: unlimited}}}":              "",
		"buckets: {b: {limit: 5, hold: 1d}}":                                         "",
		"allowances: {o: {r: {kind: bucket, key: account, limit: 30, window: 15m}}}": "",
	} {
		p, _, err := file.Parse("p.yaml", []byte("version: 1\n"+rules))
		if err != nil {
			t.Errorf("%s: %v", rules, err)
		} else if got := p.LongLimit(); got != want {
			t.Errorf("%s: got %q, want %q", rules, got, want)
		}
	}
}

func TestOnlyFilesForEnvoyMakeTheBuiltInPolicyLong(t *testing.T) {
	builtIn, err := file.Default()
	if err != nil {
		t.Fatal(err)
	}
	for unit, want := range map[string]string{"hour": "", "day": "shop user"} {
		source := "domain: shop\ndescriptors: [{key: user, rate_limit: {unit: " + unit + ", requests_per_unit: 5}}]"
		p, _, err := file.ParseDomains(builtIn, map[string][]byte{"shop.yaml": []byte(source)})
		if err != nil {
			t.Fatal(err)
		}
		if got := p.LongLimit(); got != want {
			t.Errorf("with the unit %s: got %q, want %q", unit, got, want)
		}
	}
}

// A folder checks each file by itself, so that one application's long limit does not stop the others.
func TestLongLimitIsFoundInTheFileOfItsNamespace(t *testing.T) {
	refuseLong := func(p *policy.Policy) error {
		if p.LongLimit() != "" {
			return errors.New("it is long")
		}
		return nil
	}
	for _, rules := range []string{
		"buckets: {b: {limit: 5, window: 30d}}",
		"global: {limit: 5, window: 1d}",
		"allowances: {o: {r: {kind: quota, key: account, limit: 3, window: 30d}}}",
	} {
		dir := t.TempDir()
		for name, source := range map[string]string{"default.yaml": "buckets: {d: {limit: 5, window: 1m}}", "shop.yaml": rules} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte("version: 1\n"+source), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if loaded, err := file.LoadPath(dir, refuseLong); err != nil || len(loaded.Refused) != 1 {
			t.Errorf("%s: got %d refused files and the error %v, want one refused file", rules, len(loaded.Refused), err)
		}
	}
}
