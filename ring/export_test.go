package ring

// ForgetPlacements makes the next views place their partitions again.
func ForgetPlacements() {
	recentPlacements.mu.Lock()
	defer recentPlacements.mu.Unlock()
	clear(recentPlacements.byNames)
}
