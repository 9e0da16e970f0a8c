package limiter

import "context"

// PlanAndRecordName takes those steps for the first request of a batch that concern its customer's name.
func (l *Limiter) PlanAndRecordName(ctx context.Context, b *Batch) {
	p, item := l.engine.InForce(), &b.items[0]
	b.planned = l.plan(p, b.planned[:0], b.items)
	l.resolvePeriods(ctx, p, b.planned)
	l.recordName(item, &item.plan.Periods[0])
}

// CountAfter plans the first request of a batch, and counts and observes it after a pause.
func (l *Limiter) CountAfter(ctx context.Context, b *Batch, pause func()) {
	p := l.engine.InForce()
	items := l.resolvePeriods(ctx, p, l.plan(p, nil, b.items))
	pause()
	l.runPlans(ctx, p, b, items)
	l.recordNames(items[0])
}
