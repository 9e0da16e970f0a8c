package load

import "testing"

func TestKeyInAHeader(t *testing.T) {
	f := Format{Method: "POST", Path: "/", Headers: "X-User: " + Placeholder + "\r\n", Body: Placeholder, Array: true}
	p, err := f.prepare("host", 1)
	if err != nil {
		t.Fatal(err)
	}
	p.set([]uint64{42})
	const want = "POST / HTTP/1.1\r\nHost: host\r\nX-User: 000000000042\r\nContent-Length: 12\r\n\r\n000000000042"
	if string(p.text) != want {
		t.Errorf("got %q, want %q", p.text, want)
	}
	if _, err := f.prepare("host", 2); err == nil {
		t.Error("a batch was accepted, although the header holds only one key")
	}
}
