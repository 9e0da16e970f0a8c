package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"weir/tests/kit/effort"
	"weir/tests/kit/foldertest"
)

const (
	openToStrangers = "key: [params.org], refund_on: [4xx, 5xx]"
	shadowBill      = openToStrangers + ", enforce: false, report: true"
	cannotRefund    = `forward auth cannot refund a 4xx, so a stranger could spend a customer's "monthly" on "GET /orgs/:org"; ` +
		"let your proxy check membership before it asks weir, and remove the 4xx from refund_on; " +
		"or use weir proxy or the middleware, on nodes without --forward-auth"
)

func monthWith(fields string) string {
	return "buckets: {monthly: {limit: 5, period: month, " + fields + "}}\nroutes: {GET /orgs/:org: [monthly]}\n"
}

func fileOfMonthWith(t *testing.T, fields string) string {
	return filepath.Join(folderWith(t, foldertest.Files{"limits": monthWith(fields)}), "limits.yaml")
}

func TestForwardAuthRefusesAQuotaThatOnlyARefundProtects(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	const free = "127.0.0.1:0"
	for _, fields := range []string{openToStrangers, "key: [route, params.org], refund_on: 403", shadowBill} {
		expectRefusal(t, "--policy: "+cannotRefund, "--policy", fileOfMonthWith(t, fields), "--forward-auth", "--in-memory",
			"--http", free, "--admin", free, "--gossip", free, "--rpc", free)
	}
	open(t, atFreePorts, "--policy", fileOfMonthWith(t, openToStrangers), "--in-memory")
	for _, fields := range []string{
		"key: [params.org, caller], refund_on: 4xx", "key: [params.team], refund_on: 4xx", openToStrangers + ", enforce: false",
	} {
		open(t, atFreePorts, "--policy", fileOfMonthWith(t, fields), "--forward-auth", "--in-memory")
	}

	rules := fileOfMonthWith(t, "key: [params.org], refund_on: [5xx]")
	n, _ := open(t, atFreePorts, "--policy", rules, "--forward-auth", "--in-memory")
	if err := os.Rename(fileOfMonthWith(t, openToStrangers), rules); err != nil {
		t.Fatal(err)
	}
	_, err := n.ReloadPolicy()
	same(t, "a reload", fmt.Sprint(err, n.Limiter().Policy().Buckets[0].RefundOn), cannotRefund+" [5xx]")
}

func TestForwardAuthRefusesOnlyThatFileOfAFolder(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	files := foldertest.Files{"default": "", "blog": monthWith("refund_on: 4xx"), "shop": monthWith(openToStrangers)}
	n, _ := open(t, atFreePorts, "--policy", folderWith(t, files), "--forward-auth", "--in-memory")
	isUnavailable := map[string]bool{}
	for ns := range n.Limiter().Policy().Namespaces() {
		isUnavailable[ns.Name] = ns.Unavailable
	}
	same(t, "unavailable", fmt.Sprint(isUnavailable), "map[:false blog:false shop:true]")
}
