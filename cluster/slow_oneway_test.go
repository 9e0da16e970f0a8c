package cluster

import (
	"fmt"
	"testing"
	"time"

	"weir/internal/faults"
	"weir/leaky"
	"weir/tests/kit/effort"
	"weir/tests/kit/fabric"
)

// firewall drops what is sent to ports of the last node, which can still call out.
type firewall struct {
	size  int
	ports []string
	from  string // a host, or fabric.Anyone
	rests bool   // the cluster has no requests at that time
	trip  time.Duration
}

var (
	bothPorts = []string{"7946", "7947"}
	rpcPort   = []string{"7947"}
)

func TestNodeThatNobodyReachesSaysSo(t *testing.T) {
	effort.Long(t)
	withSlowFleet(t, firewall{size: 3, ports: bothPorts, rests: true, trip: 2 * hop}.run)
}

func TestSweepOfSlowClustersWithOneWayLinks(t *testing.T) {
	effort.Repetition(t)
	var layouts layouts
	for _, ports := range [][]string{bothPorts, rpcPort} {
		for _, w := range []firewall{
			{size: 2, trip: 2 * hop},
			{size: 2, trip: 2 * hop, rests: true},
			{size: 3, trip: 2 * hop},
			{size: 3, trip: 2 * hop, rests: true},
			{size: 3, trip: 90 * time.Millisecond},
			{size: 5, trip: 2 * hop},
			{size: 3, trip: 2 * hop, from: hostOf("n1")},
		} {
			w.ports = ports
			name := fmt.Sprint(w.size, " nodes/", ports, " from ", w.from, "/", w.trip, "/rests ", w.rests)
			layouts.run(t, name, fmt.Sprint("n", w.size), w.run)
		}
	}
}

func (w firewall) run(t *testing.T, f *slowFleet) {
	f.launch(namesOf(w.size)...)
	f.finish("the start")
	subject := f.running()[w.size-1]
	quotas := f.quotas(1, 300, 1000)
	f.apply(subject, atHolder(leaky.Take), quotas, 7)
	f.lag.Store(&lag{trip: w.trip})
	time.Sleep(3 * time.Second)
	stop := func() {}
	if !w.rests {
		stop = f.startRegular().stop
	}
	for _, port := range w.ports {
		f.net.Block(w.from, hostOf(subject.Self())+":"+port)
	}
	time.Sleep(7 * time.Second) // the fault follows within three more
	stop()

	subject.Faults().Report(faults.Alone, "cannot be reached", time.Now())
	for series := range uint64(5) {
		w.expectReports(f, subject)
		_, overdrawn := f.askSixTimes(2 + series)
		same(t, "customers who got too much by answers that are not degraded", overdrawn, 0)
		time.Sleep(time.Second)
	}
	for _, n := range f.running() {
		f.apply(n, orAlone(leaky.Take), quotas, 1)
	}

	time.Sleep(5 * time.Second) // the connections with unanswered calls end
	f.net.Unblock()
	f.lag.Store(&lag{trip: 2 * hop})
	time.Sleep(agreeing)
	f.finish("the repair")
	same(t, "counts", fmt.Sprint(f.used(quotas)), fmt.Sprint(map[int]int{7 + w.size: len(quotas)}))
	for _, n := range f.running() {
		same(t, n.Self()+" after the repair", fmt.Sprint(n.Alone(), n.Status().OneWay, n.Status().Faults), "false [] []")
	}
}

func (w firewall) expectReports(f *slowFleet, subject *process) {
	byAll := w.from == fabric.Anyone
	same(f.t, "it is alone", subject.Alone(), byAll)
	same(f.t, "its status keeps the fault", len(subject.currentFaults()) == 1, byAll)
	for _, n := range f.running() {
		var want []string
		if byAll || w.from == hostOf(n.Self()) {
			want = []string{subject.Self()}
		}
		same(f.t, "unreachable according to "+n.Self(), fmt.Sprint(n.Status().OneWay), fmt.Sprint(want))
	}
}

func TestPeersThatHangOrRestartMakeNoNodeUnreachable(t *testing.T) {
	effort.Long(t)
	withSlowFleet(t, func(t *testing.T, f *slowFleet) {
		watch := func(what string) {
			for range 14 {
				time.Sleep(time.Second / 2)
				for _, n := range f.running() {
					same(t, n.Self()+" while its peer "+what, fmt.Sprint(n.Status().OneWay), "[]")
				}
			}
		}
		f.launch(namesOf(2)...)
		watch("starts and rests")
		f.net.Isolate(hostOf("n2"))
		watch("hangs")
		f.net.Reconnect(hostOf("n2"))
		watch("resumes")
		f.kill("n2")
		f.launch("n2")
		watch("restarts")
		same(t, "leaving", f.process("n2").ring.Leave(t.Context()), nil)
		f.kill("n2")
		watch("has left")
	})
}

func TestNodeThatCannotCallOutMarksItsAnswers(t *testing.T) {
	effort.Repetition(t)
	withSlowFleet(t, func(t *testing.T, f *slowFleet) {
		f.launch(namesOf(3)...)
		f.finish("the start")
		for _, port := range bothPorts {
			f.net.Block(hostOf("n3"), hostOf("n1")+":"+port)
			f.net.Block(hostOf("n3"), hostOf("n2")+":"+port)
		}
		time.Sleep(10 * time.Second)
		for range 20 {
			same(t, "n1 and n3 are alone", fmt.Sprint(f.process("n1").Alone(), f.process("n3").Alone()), "false true")
			time.Sleep(time.Second)
		}
	})
}
