package ask

import "testing"

func TestOnlyTheRefusedDefaultAddressSuggestsTheProxy(t *testing.T) {
	const refused = "connection refused, so no node listens there"
	for _, c := range []struct {
		err              error
		api, admin, want string
	}{
		{errConnectionRefused, "127.0.0.1:8080", "", refused + "; to ask weir proxy --policy, add --admin 127.0.0.1:8081"},
		{errConnectionRefused, "10.0.0.1:8080", "", refused},
		{errConnectionRefused, "127.0.0.1:8080", "127.0.0.1:8081", refused},
		{errNotFound, "127.0.0.1:8080", "", errNotFound.Error()},
	} {
		if got := suggestProxy(c.err, c.api, c.admin).Error(); got != c.want {
			t.Errorf("--http %s --admin %q: got %q, want %q", c.api, c.admin, got, c.want)
		}
	}
}
