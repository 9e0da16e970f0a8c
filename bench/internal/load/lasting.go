package load

// Lasting gives each worker the same caller in every run, so that short runs do not measure new connections.
type Lasting struct {
	Connect func(worker int) (Caller, error)
	callers []Caller
}

// Dial is a [Config.Dial].
func (l *Lasting) Dial(worker int) (Caller, error) {
	for len(l.callers) <= worker {
		caller, err := l.Connect(len(l.callers))
		if err != nil {
			return nil, err
		}
		l.callers = append(l.callers, caller)
	}
	return keptOpen{l.callers[worker]}, nil
}

// Close closes all callers. The next run gets new ones.
func (l *Lasting) Close() {
	for _, caller := range l.callers {
		caller.Close()
	}
	l.callers = nil
}

type keptOpen struct{ Caller }

func (keptOpen) Close() error { return nil }
