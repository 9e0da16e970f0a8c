// Package repo checks the repository itself: the order of imports, the promised names, the versions and the scripts.
package repo
