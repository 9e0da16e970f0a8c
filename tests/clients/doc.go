// Package clients runs the clients in all languages, and their frameworks, as real programs against nodes.
package clients
