package limiter

import "context"

// PlanAndRecordName takes those steps for the first request of a batch that concern its customer's name.
func (l *Limiter) PlanAndRecordName(ctx context.Context, b *Batch) {
	p, item := l.engine.InForce(), &b.items[0]
	l.plan(p, b)
	l.resolvePeriods(ctx, p, b.planned)
	l.recordName(item, &item.plan.Periods[0])
}
