package system

import (
	"regexp"
	"testing"

	"weir/tests/kit/nodetest"
)

// needrestart evaluates the files of its conf.d as Perl, after its own list of exceptions.
func TestPackageKeepsNeedrestartFromRestartingWeir(t *testing.T) {
	t.Parallel()
	needs(t, "perl")
	entry := regexp.MustCompile(`src: (\S+), dst: /etc/needrestart/conf\.d/weir\.conf, type: config\|noreplace`)
	found := entry.FindStringSubmatch(nodetest.ReadFile(t, docs+"deploy/nfpm.yaml"))
	if found == nil {
		t.Fatal("the package has no file for needrestart")
	}
	script := "use strict;\nmy %nrconf = (override_rc => {qr(^dbus) => 0});\n" + nodetest.ReadFile(t, "../../"+found[1]) + `
		my $rules = $nrconf{override_rc};
		for my $unit (qw(weir.service dbus.service weird.service my-weir.service weir-proxy@shop.service weir-proxy.service)) {
			print "$unit=$rules->{$_};" for grep { $unit =~ $_ } keys %$rules;
		}`
	same(t, "exceptions", outputIn(t, ".", "perl", "-e", script), "weir.service=0;dbus.service=0;weir-proxy@shop.service=0;")
}
