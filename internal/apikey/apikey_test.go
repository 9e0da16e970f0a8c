package apikey

import "testing"

func TestPastedKeyIsNeverAPassword(t *testing.T) {
	const credentials = "Ym9iOnNlY3JldA==" // bob:secret
	for text, want := range map[string]string{
		"Bearer T0KEN\n":       Hash("T0KEN"),
		credentials:            Hash(credentials), // as --basic whole counts it
		"Basic " + credentials: "",
		"basic " + credentials: "",
	} {
		if got, err := HashPasted(text); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q and %v, want %q", text, got, err, want)
		}
	}
}
