package rpc

import (
	"reflect"
	"testing"
	"time"

	"weir/leaky"
)

func TestBlockOfACheckArrivesWithItsBucket(t *testing.T) {
	rule, err := leaky.NewRule(leaky.Bucket, 3, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	for count, array := range map[uint64]byte{8: 0x96, 0: 0x95} { // the first byte, in MessagePack
		sent := &leaky.Penalty{Fingerprint: 7, For: []time.Duration{time.Hour}, Bucket: count}
		data := frame(func(e *encoder) { e.penaltyCheck(&leaky.Check{Fingerprint: 6, Rule: rule, Penalty: sent}) })
		d := newDecoder()
		d.reset(data)
		var got leaky.Check
		d.check(&got)
		if err := d.done(); err != nil || data[0] != array || !reflect.DeepEqual(got.Penalty, sent) {
			t.Errorf("array %#x, block %+v, error %v; want %#x and %+v", data[0], got.Penalty, err, array, sent)
		}
	}
}
