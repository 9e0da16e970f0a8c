package ring

// ForgetPlacements makes the next views place their partitions anew.
func ForgetPlacements() {
	recentPlacements.mu.Lock()
	defer recentPlacements.mu.Unlock()
	clear(recentPlacements.byNames)
}
