# shellcheck shell=bash disable=SC2089,SC2090 # Go itself reads the quotes in GOFLAGS
# The settings of every build. Each script that compiles Go sources this file, and the tests inherit its variables, because Go
# compiles a package again if a setting differs.

export CGO_ENABLED=0

GOFLAGS="$(go env GOFLAGS) -trimpath"
# The linker drops the debug information of the binary and of tests, so the compiler need not write it.
GOFLAGS+=" -gcflags=all=-dwarf=false"
# Compilers and linkers end so soon that few need to collect garbage. The limit is well above what the largest dependency needs.
# Exporting these variables would also change the tests, and the binary that they start.
GOFLAGS+=" '-toolexec=env GOGC=off GOMEMLIMIT=2GiB'"
export GOFLAGS
