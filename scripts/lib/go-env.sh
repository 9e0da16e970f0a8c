# shellcheck shell=bash disable=SC2089,SC2090 # Go itself reads the quotes in GOFLAGS
# The settings of every build. Each script that compiles Go sources this file, and the tests inherit its variables, because Go
# compiles a package again if a setting differs.
#
#   -trimpath     lets all checkouts share the build cache, and makes the binary reproducible.
#   -dwarf=false  spares the compiler the debug information, which the linker drops from the binary and from tests.
#   -toolexec     lets compilers and linkers, which end soon, collect garbage only above 2 GiB. At 768 MiB, the largest dependencies
#                 keep the collector running. Exporting the two variables would also change the tests, and the binary that they start.
#                 nice has no effect, but without it env would take a tool's path for a variable if it contains an equals sign.
#
# The user's own flags come last, so they take precedence.

export CGO_ENABLED=0
GOFLAGS="-trimpath -gcflags=all=-dwarf=false \"-toolexec=env GOGC=off GOMEMLIMIT=2GiB nice -n 0\" $(go env GOFLAGS)"
export GOFLAGS
