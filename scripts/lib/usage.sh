# shellcheck shell=bash
# Other scripts source this file to answer --help, before they change the directory.

# usage prints the comment at the top of the script.
usage() { sed -n -e 1d -e '/^#/!q' -e 's/^# \{0,1\}//p' "$0"; }

# accept_flags KNOWN ARGUMENT...: exits if an argument asks for help, or is a flag that the list KNOWN lacks.
# KNOWN is "any" if the script passes its flags on.
accept_flags() {
  local known=$1 argument
  shift
  for argument; do
    case $argument in
      -h | --help)
        usage
        exit 0
        ;;
      -*)
        [ "$known" != any ] || continue
        [[ " $known " != *" $argument "* ]] || continue
        echo "unknown flag $argument; see $0 --help" >&2
        exit 2
        ;;
    esac
  done
}

# accept_only_flags KNOWN ARGUMENT...: is accept_flags for a script that has no other arguments.
accept_only_flags() {
  local argument
  accept_flags "$@"
  for argument in "${@:2}"; do
    [[ $argument != -* ]] || continue
    echo "unknown argument $argument; see $0 --help" >&2
    exit 2
  done
}
