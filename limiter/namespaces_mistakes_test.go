package limiter_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/limiter"
	"weir/policy"
	"weir/tests/kit/foldertest"
)

func TestNoMistakeInOneFileMakesItsPlanReplaceThatOfAnother(t *testing.T) {
	for mistake, files := range map[string]foldertest.Files{
		"a typing error": sharing.With("blog", sharing["blog"]+"typo: {"),
		"an empty file":  sharing.With("blog", ""),
		"a renamed plan": sharing.With("blog", strings.Replace(sharing["blog"], "GOLD", "GLOD", 1)),
		"a removed file": sharing.Without("blog"),
	} {
		loaded, err := files.Folder().Parse(nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		withFolder(t, sharing, func(t *testing.T, a applications) {
			a.Set(limiter.Override{Subject: limiter.Subject{Value: "1"}, Flags: []string{"GOLD"}})
			for _, l := range a.Limiters {
				l.SetPolicy(loaded.Policy)
			}
			same(t, mistake, a.ask("shop", getRoot+`,"caller":{"account":"1","flags":["PRO"]}`), "user=1/50 monthly=1/10")
		})
	}
}

func TestForgottenPrefixIsNamed(t *testing.T) {
	forgotten := policy.ErrNoNamespace.Error()
	withGlobal := sharing.With("default", sharing["default"]+"global: {limit: 50, window: 1s, effect: none}")
	withFolder(t, withGlobal, func(t *testing.T, a applications) {
		same(t, "a route", a.ask("", getRoot), forgotten)
		same(t, "a namespace's bucket", a.ask("", `"buckets":["user"]`), forgotten)
		same(t, "an unknown bucket", a.ask("", `"buckets":["montly"]`), `buckets: unknown bucket "montly"`)
	})
	withFolder(t, sharing.With("default", sharing["default"]+"routes: {GET /: [private]}"), func(t *testing.T, a applications) {
		same(t, "beside routes", a.ask("", `"buckets":["user"]`), `buckets: unknown bucket "user"; did you mean "blog/user"?`)
	})
}

func TestRenamedFileReplacesItsQuota(t *testing.T) {
	const quota = "version: 1\nbuckets: {quota: {limit: 9, period: month, key: [account], report: true}}\nroutes: {GET /: [quota]}"
	files := foldertest.Files{"default": "version: 1", "shop": quota, "blog": quota}
	renamed := files.Without("shop").With("store", quota)
	replaced := func(a applications) (list []string) {
		time.Sleep(time.Second)
		for _, q := range a.Next().Engine().ReplacedQuotas() {
			list = append(list, q.Old+" by "+q.By.Name)
		}
		return list
	}
	// load reloads all nodes. If they forget the files that are gone, that is as at a restart.
	load := func(a applications, files foldertest.Files, forget bool) {
		for _, l := range a.Limiters {
			inForce := l.Policy()
			if forget {
				inForce = nil
			}
			loaded, _ := files.Folder().Parse(inForce, nil)
			l.SetPolicy(loaded.Policy)
		}
	}
	const want = `["shop/quota" (period: month, key: [account]) by store/quota]`
	for _, reloadsFirst := range []bool{false, true} {
		withFolder(t, files, func(t *testing.T, a applications) {
			a.decide("shop", getRoot)
			if reloadsFirst {
				load(a, renamed, false)
				same(t, "while the old file stays in force", fmt.Sprint(replaced(a)), "[]")
			}
			load(a, renamed, true)
			same(t, "without the old file", fmt.Sprint(replaced(a)), want)
		})
	}
	withFolder(t, files, func(t *testing.T, a applications) {
		a.decide("shop", getRoot)
		load(a, files.With("wiki", quota), false)
		load(a, files.With("wiki", quota).Without("shop"), true)
		same(t, "after one application has come and another has gone", fmt.Sprint(replaced(a)), "[]")
	})
}
