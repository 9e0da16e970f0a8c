package limiter

import "context"

// PlanAndRecordName takes those steps for the first request of a batch that concern its customer's name.
func (l *Limiter) PlanAndRecordName(ctx context.Context, b *Batch) {
	p, item := l.engine.InForce(), &b.items[0]
	b.planned = l.plan(p, b.planned[:0], b.items)
	l.resolvePeriods(ctx, p, b.planned)
	l.recordName(item, &item.plan.Periods[0])
}
