"""Counters for the limiters of other libraries."""
