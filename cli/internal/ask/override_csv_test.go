package ask

import (
	"strings"
	"testing"

	"weir/internal/records/override"
)

func TestExportHasTheColumnsOfLaterPages(t *testing.T) {
	e := newExport(false)
	e.add([]override.JSON{{Account: "ann", Limits: map[string]int64{"user": 5}, Reason: `a "b", c`}})
	e.add([]override.JSON{{Params: map[string]string{"org": "acme"}, Limits: map[string]int64{"monthly": 7}}})
	var got strings.Builder
	if err := e.writeTo(&got); err != nil {
		t.Fatal(err)
	}
	const want = `account,params.org,name,flags,limits.monthly,limits.user,billing_day,zone,until,reason,by,at
ann,,,,,5,,,,"a ""b"", c",,
,acme,,,7,,,,,,,
`
	if got.String() != want {
		t.Errorf("got\n%swant\n%s", &got, want)
	}
}
