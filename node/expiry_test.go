package node

import (
	"crypto/x509"
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestExpiryIsThatOfTheFirstCertificateToEnd(t *testing.T) {
	certificates := func(days ...int) (list []*x509.Certificate) {
		for _, d := range days {
			list = append(list, &x509.Certificate{NotAfter: time.Unix(0, 0).AddDate(0, 0, d)})
		}
		return list
	}
	for _, tt := range []struct {
		name               string
		chain, authorities []*x509.Certificate
		want               string
	}{
		{"only the certificate", certificates(90), nil, "90 false"},
		{"an intermediate ends earlier", certificates(90, 30, 60), certificates(900), "30 false"},
		{"the authority ends earlier", certificates(90, 60), certificates(50), "50 true"},
		{"a new authority is there already", certificates(90), certificates(50, 900), "90 false"},
	} {
		e := expiriesOf(tt.chain, tt.authorities)[0]
		same(t, tt.name, fmt.Sprint(int(e.at.Sub(time.Unix(0, 0)).Hours()/24), e.authority), tt.want)
	}
}

func TestCertificateIsAFaultFrom14DaysBeforeItsEnd(t *testing.T) {
	files := CredentialFiles{Certificate: "cert.pem", CA: "ca.pem"}
	at := time.Date(2027, 1, 15, 12, 30, 0, 0, time.UTC)
	for _, tt := range []struct {
		authority bool
		left      time.Duration
		want      string
	}{
		{false, maxLeadTime + 1, ""},
		{false, maxLeadTime, "has a certificate that expires at 2027-01-15 12:30:00 UTC. " +
			"Then new TLS connections to it fail, and it does not start again. Replace cert.pem; the node loads it within seconds"},
		{false, 0, "has a certificate that expired at 2027-01-15 12:30:00 UTC, so new TLS connections to it fail, and it does not start again. Replace cert.pem; the node loads it within seconds"},
		{true, 1, "trusts an authority that expires at 2027-01-15 12:30:00 UTC. Then the nodes refuse each other. Add a new authority to ca.pem on all nodes, and then replace their certificates"},
		{true, 0, "trusts an authority that expired at 2027-01-15 12:30:00 UTC, so the nodes refuse each other. Replace ca.pem and the certificates of all nodes"},
	} {
		same(t, tt.left.String(), expiry{at, maxLeadTime, tt.authority}.describe(files, at.Add(-tt.left)), tt.want)
	}
}

func TestEachCertificateIsJudgedByItsOwnLifetime(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	cert := func(lifetime, left time.Duration) *x509.Certificate {
		return &x509.Certificate{NotBefore: now.Add(left - lifetime), NotAfter: now.Add(left)}
	}
	type list = []*x509.Certificate
	const own, trusted = "has a certificate that expires at ", "trusts an authority that expires at "
	for _, tt := range []struct {
		name               string
		chain, authorities list
		want               string
	}{
		{"fresh for a week", list{cert(7*day, 7*day)}, nil, ""},
		{"just over a sixth of a day", list{cert(day, 4*time.Hour+1)}, nil, ""},
		{"a sixth of a day", list{cert(day, 4*time.Hour)}, nil, own + "2027-01-01 04:00:00 UTC"},
		{"just over 14 days of a year", list{cert(365*day, 14*day+1)}, nil, ""},
		{"14 days of a year", list{cert(365*day, 14*day)}, nil, own + "2027-01-15 00:00:00 UTC"},
		{"a fresh intermediate and CA", list{cert(day, day), cert(7*day, 7*day)}, list{cert(10*day, 10*day)}, ""},
		{"a fresh CA ends first", list{cert(90*day, 90*day)}, list{cert(10*day, 10*day)}, ""},
		{"an old intermediate ends last", list{cert(day, day), cert(365*day, 13*day)}, nil, own + "2027-01-14 00:00:00 UTC"},
		{"an old CA ends last", list{cert(day, day)}, list{cert(3650*day, 13*day)}, trusted + "2027-01-14 00:00:00 UTC"},
		{"an old CA has a successor", list{cert(day, day)}, list{cert(3650*day, 13*day), cert(30*day, 30*day)}, ""},
		{"both are old", list{cert(90*day, 9*day)}, list{cert(3650*day, 2*day)}, trusted + "2027-01-03 00:00:00 UTC"},
	} {
		got, _, _ := strings.Cut(expiriesOf(tt.chain, tt.authorities).describe(CredentialFiles{}, now), ". ")
		same(t, tt.name, got, tt.want)
	}
}
