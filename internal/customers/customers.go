// Package customers has what operators ask about customers, and what they change: overrides, usage, the reasons for
// refusals, the history of changes, previews and restores.
//
// It reads and writes the cluster's records and blocks itself, but reaches counters only through package engine.
// A decision calls nothing here but [Service.NoteRefusal].
package customers

import (
	"sync"

	"weir/internal/customers/history"
	"weir/internal/customers/preview"
	"weir/internal/engine"
	"weir/internal/records"
	"weir/policy"
)

// Service answers the operators of one node. It is safe for concurrent use. Package limiter forwards to most of its
// methods, and documents them for programs.
type Service struct {
	engine        *engine.Engine
	history       *history.Log
	previewer     *preview.Previewer
	refusals      *refusalLog
	blockedParams sync.Map // the subjects that have an override with BlockName
}

// New returns the service of an engine.
func New(e *engine.Engine) *Service {
	sv := &Service{engine: e, refusals: newRefusalLog()}
	sv.history = history.New(e.Cluster.Records(), e.Now, sv.writeHistory)
	sv.previewer = preview.New(e, func(p *policy.Policy) func(*Override) []*policy.FieldError { return newScopes(p).misfits })
	e.Cluster.Records().Watch(records.Overrides, sv.noteParamBlocks)
	return sv
}

// History returns the changes that operators have made to customers, who are named by [Service.SubjectHash].
func (sv *Service) History() *history.Log { return sv.history }

// Previewer returns what says how a change would affect customers.
func (sv *Service) Previewer() *preview.Previewer { return sv.previewer }
