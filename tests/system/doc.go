// Package system tests real processes: signals, sockets, files, restarts, lost packets, and the
// programs that weir works with. Package tests has all other tests of whole nodes.
//
// The tests have the build tag system. Those that need a tool or root call [needs] or [needsRoot], and
// are skipped without it. They are a module of their own:
//
//	go -C tests/system test -tags system
//
// A file of slow tests has the constraint !noslow, and scripts/test leaves it to --slow and --all. Only such a file may import a
// module that weir's own go.mod lacks, because scripts/test compiles the others as a part of weir's module.
package system
