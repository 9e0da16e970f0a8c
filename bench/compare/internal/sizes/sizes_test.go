package sizes

import "testing"

func TestSentBytesIncludeHeaders(t *testing.T) {
	const sockets = `State Recv-Q Send-Q Local Address:Port Peer Address:Port
ESTAB 0 0 127.0.0.1:7947 127.0.0.1:40000
	 cubic rto:204 bytes_sent:1000 bytes_acked:1000 bytes_received:70 segs_out:10 segs_in:3 data_segs_out:9
ESTAB 0 0 127.0.0.1:40000 127.0.0.1:7947
	 cubic rto:204 bytes_sent:70 segs_out:3
`
	if got, want := sentBytes(sockets), int64(1070+13*52); got != want {
		t.Errorf("got %d, want %d", got, want)
	}
}

func TestLedgerExcusesOnlyDegradedTakes(t *testing.T) {
	l := newLedger("b", 2)
	l.exact[0].Store(5)
	l.exact[1].Store(5)
	l.degraded[1].Store(1)
	for used, want := range map[int64][2]bool{4: {false, false}, 5: {true, true}, 6: {false, true}, 8: {false, true}, 9: {false, false}} {
		if got := [2]bool{l.allows(0, used), l.allows(1, used)}; got != want {
			t.Errorf("%d used: got %v, want %v", used, got, want)
		}
	}
}
