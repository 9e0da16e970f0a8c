"""Decides which node gets a call, and when: batches, hints, health and failover."""
