# What every start of the bundled program has in common, however it was installed.

# Sets the variables that the program reads; $1 is the self-extracting file, if it is in one.
mpcomm_set_variables() {
  # What is set here is ours, and not for what is run under a lock.
  if [ -z "${MPCOMM_OWN_VARIABLES:-}" ]; then
    MPCOMM_OWN_VARIABLES='DENO_NO_UPDATE_CHECK MPCOMM_EXECUTABLE MPCOMM_MERGED'
    [ -n "${DENO_DIR:-}" ] || MPCOMM_OWN_VARIABLES="$MPCOMM_OWN_VARIABLES DENO_DIR"
    export MPCOMM_OWN_VARIABLES
  fi
  export MPCOMM_EXECUTABLE="$1"
  # Whether stdout and stderr are the same, which Deno tells nobody.
  MPCOMM_MERGED=
  [ ! /dev/fd/1 -ef /dev/fd/2 ] || MPCOMM_MERGED=1
  export MPCOMM_MERGED
  export DENO_NO_UPDATE_CHECK=1
}

# Sets mpcomm_tuning to the runtime's further flags for the program's arguments. A machine may have many
# participants, and a coordinator runs for months: those two give up a little speed for less memory.
# Code that was compiled with other flags is of no use to them, and theirs would replace it.
mpcomm_tune() {
  case " $* " in
  ' participant'*' --stdin '* | ' coordinator status '* | ' coordinator remove '* | *' --help '*)
    mpcomm_tuning= ;;
  ' participant '*)
    export MALLOC_ARENA_MAX=1 # glibc would keep a pool for each thread.
    mpcomm_tuning='--no-code-cache --v8-flags=--max-semi-space-size=2,--no-turbofan,--no-sparkplug,--single-threaded-gc' ;;
  ' coordinator '*) mpcomm_tuning='--no-code-cache --v8-flags=--max-semi-space-size=8' ;;
  *) mpcomm_tuning= ;;
  esac
}
