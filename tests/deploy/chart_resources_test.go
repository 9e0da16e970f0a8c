package deploy

import (
	"fmt"
	"testing"
)

func TestCPULimitAppliesToAllPods(t *testing.T) {
	limits := make(map[string]string)
	for name, pod := range podsOf(t, template(t, withBackups, "--set=size.cpuLimit=2")) {
		limits[name] = pod.Spec.Containers[0].Resources.Limits.Cpu().String()
	}
	if got, want := fmt.Sprint(limits), "map[backup:2 check:2 node:2 restore:2 test:2]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestMemorySettingsFollowTheLimitInPodSpec(t *testing.T) {
	for limit, want := range map[string]string{
		`"512Mi"`:   "512Mi 450MiB",
		`"1.5Gi"`:   "1Gi 1350MiB",
		`"1G"`:      "953Mi 837MiB",
		`536870912`: "512Mi 450MiB",
		`null`:      "1Gi 900MiB",
	} {
		m := decode(t, template(t, "--set-json", `podSpec.containers=[{"name":"weir","resources":{"limits":{"memory":`+limit+`}}}]`))
		if got := fmt.Sprint(m.node().Resources.Requests.Memory(), " ", m.setting("GOMEMLIMIT")); got != want {
			t.Errorf("%s: got %s, want %s", limit, got, want)
		}
	}
}
