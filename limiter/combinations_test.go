package limiter

import (
	"testing"
	"time"
)

// Each test here pins a fault that lay between two features. The properties in tests/properties have found them.

func TestBlockedParamIsStillChargedAndRefunded(t *testing.T) {
	withSellers(t, 0, func(t *testing.T, s *sellers) {
		s.ask("plain", "acme", `"cost":50`)
		s.set(Override{Name: BlockName, Blocked: true, Until: s.clock.Now().Add(time.Hour)})
		same(t, "refund", s.ask("plain", "acme", `"action":"refund","cost":20`), "30/100 until 02-01 00:00")
		same(t, "charge", s.ask("plain", "acme", `"action":"charge","cost":5`), "35/100 until 02-01 00:00")
		same(t, "take", s.ask("plain", "acme", ""), "blocked")
	})
}

func TestBlockBeatsALaterLimitOfAnotherSubject(t *testing.T) {
	withSellers(t, 0, func(t *testing.T, s *sellers) {
		s.set(Override{Name: BlockName, Blocked: true, Until: s.clock.Now().Add(time.Hour)})
		s.clock.Advance(time.Minute)
		s.set(Override{Subject: Subject{Value: "ann"}, Limits: amounts{"seats": 7}})
		same(t, "peek", s.ask("seats", "acme", `"action":"peek","caller":{"account":"ann"}`), "blocked 0/0 until 02-01 00:00")
	})
}
