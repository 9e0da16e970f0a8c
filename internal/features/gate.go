package features

import "context"

// Gate says which features the members of a cluster have and use. Package cluster implements it.
type Gate interface {
	// Check returns an error that names a living member without one of the features, unless that member is sidelined
	// already. It waits up to a second for new members to state theirs. The error wraps a *cluster.OlderMemberError.
	Check(ctx context.Context, needed Set) error

	// Require is Check for the policy of this node. From then on the node uses the features, and no longer those of its
	// last call. After an error nothing has changed.
	Require(ctx context.Context, needed Set) error

	// Lacking is Check without waiting. It returns the member and its missing feature, or "" and nil.
	Lacking(needed Set) (member string, missing *Feature)

	// InUse returns the features with a Flag that a living member uses, in its policy or its tables.
	InUse() Set

	// Sidelined returns the feature for whose lack the member gets no partitions, or nil.
	Sidelined(member string) *Feature

	// QueriesNeed keeps queries about a subject from members that lack a feature, so that their errors raise no alert.
	// Call it before the cluster opens.
	QueriesNeed(subject string, needed Set)
}
