"""Carries bytes to one node: names, dialling, TLS, HTTP, connections and pings."""
