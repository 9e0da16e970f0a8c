package yamljson

import "testing"

func TestConvertKeepsOrderAndTypes(t *testing.T) {
	got, err := Convert([]byte("z: &z {b: 1, a: '1'}\n200: [*z, {<<: *z, a: ~}, [], 2026-01-02, 0.5, true]"))
	if want := `{"z":{"b":1,"a":"1"},"200":[{"b":1,"a":"1"},{"b":1,"a":null},[],"2026-01-02",0.5,true]}`; err != nil || string(got) != want {
		t.Errorf("got %s and %v, want %s", got, err, want)
	}
}
