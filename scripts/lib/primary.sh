# shellcheck shell=bash
# The scripts that run node-1 to node-3 source this file.

# primary_flag ARGUMENT...: prints a flag to append if the primary is one, two or three, as release 0.11 called these nodes.
# It warns of a name that no node has.
primary_flag() {
  local name=${WEIR_PRIMARY:-} previous='' argument
  for argument; do
    [ "$previous" != --primary ] || name=$argument
    [[ $argument != --primary=* ]] || name=${argument#*=}
    previous=$argument
  done
  case $name in
    one) echo --primary=node-1 ;;
    two) echo --primary=node-2 ;;
    three) echo --primary=node-3 ;;
    '' | node-[123]) ;;
    *) echo "--primary $name is none of node-1, node-2 and node-3, so they form a ring" >&2 ;;
  esac
}
