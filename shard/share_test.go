package shard_test

import (
	"fmt"
	"testing"
	"time"

	"weir/leaky"
	"weir/shard"
)

func TestFloodsLeaveCapacityForOtherKinds(t *testing.T) {
	type kind struct {
		kind     leaky.Kind
		window   time.Duration
		invented uint64
	}
	const day = 24 * time.Hour
	var (
		months, minutes        = kind{leaky.Period, 31 * day, 1}, kind{leaky.Period, time.Minute, 1}
		days, logins           = kind{leaky.Quota, day, 1}, kind{leaky.Bucket, time.Hour, 1}
		accountMonths, account = kind{leaky.Period, 31 * day, 0}, kind{leaky.Bucket, time.Hour, 0}
	)
	for want, floods := range map[string][]kind{
		"[900 100 400 200]": {months, minutes, logins, account},
		"[700 100 800]":     {days, logins, account},
		"[800 600 200]":     {logins, months, account},
		"[1400 0 200]":      {accountMonths, days, logins},
	} {
		room := shard.NewRoom(1600)
		room.SetOnFull(shard.Refuse)
		table, admitted := shard.NewTable(room), make([]int, len(floods))
		for i, k := range floods {
			r, _ := leaky.NewRule(k.kind, 1, k.window)
			for key := range uint64(2000) {
				c := &leaky.Check{Fingerprint: uint64(i+1)<<32 | key<<1 | k.invented, Rule: r, Cost: 1}
				peeked, taken := table.Peek(c, t0).Allowed, table.Take(c, t0).Allowed
				if peeked != taken {
					t.Fatalf("%s: a peek says %t, a take %t", want, peeked, taken)
				}
				if taken {
					admitted[i]++
				}
			}
		}
		if got := fmt.Sprint(admitted); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		if table.Sweep(t0 + int64(40*day)); room.Held() != 0 || room.Counters() != 0 {
			t.Errorf("%s: %d buckets and %d counters are left", want, room.Held(), room.Counters())
		}
	}
}

func TestCopiesOfLongWindowsLeaveCapacityForShortOnes(t *testing.T) {
	room := shard.NewRoom(1600)
	room.SetOnFull(shard.Refuse)
	table, admitted := shard.NewTable(room), 0
	for key := range uint64(1700) {
		table.Set(key<<1|1, leaky.Word(t0+int64(48*time.Hour)), t0)
	}
	for key := range uint64(200) {
		if table.Sweep(t0); table.Take(&leaky.Check{Fingerprint: 1<<32 | key<<1 | 1, Rule: rule(t, 5, 15*time.Minute), Cost: 1}, t0).Allowed {
			admitted++
		}
	}
	if admitted != 100 {
		t.Errorf("%d new buckets, want 100", admitted)
	}
}
