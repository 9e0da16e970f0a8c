package manual

import (
	"regexp"
	"strconv"
	"testing"

	"weir/tests/kit/nodetest"
)

// nginx refuses a shared zone of less than eight pages, and some arm64 systems have pages of 64 KiB.
func TestZonesOfNginxSuitLargeMemoryPages(t *testing.T) {
	file := nodetest.ReadFile(t, "../../docs/proxies/nginx-http.conf")
	zones := regexp.MustCompile(`\bzone[= ]\w+[: ](\d+)([km]?)`).FindAllStringSubmatch(file, -1)
	same(t, "zones", len(zones), 4)
	for _, zone := range zones {
		size, _ := strconv.Atoi(zone[1])
		size <<= map[string]int{"k": 10, "m": 20}[zone[2]]
		if size < 8*64<<10 {
			t.Errorf("%s is too small", zone[0])
		}
	}
}
