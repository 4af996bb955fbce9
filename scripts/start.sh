# What every start of the bundled program has in common, however it was installed.

# Log rotation may send this at any time. The program keeps ignoring it.
trap '' USR1

@SECURE_FOLDER@

# The following functions write the variables that src/os/environment.ts reads.

export MPCOMM_OWN_VARIABLES=

# Unsets the variable $1, and saves its value for the user's programs.
mpcomm_hide() {
  eval "[ -z \"\${$1+set}\" ] || export MPCOMM_USER_$1=\"\$$1\""
  unset "$1"
}

# Sets the variable $1 to $2, for mpcomm alone.
mpcomm_set() {
  mpcomm_hide "$1"
  export "$1=$2"
  MPCOMM_OWN_VARIABLES="$MPCOMM_OWN_VARIABLES $1"
}

# Hides the variables that Deno would obey. A word within a value may look like a name, which is harmless.
mpcomm_hide_runtime_variables() {
  set -f
  for mpcomm_name in $(export -p); do
    mpcomm_name=${mpcomm_name%%=*}
    # shellcheck disable=SC2195 # The placeholders are filled in.
    case $mpcomm_name in
    *[!A-Za-z0-9_]* | @CERTIFICATE_VARIABLES@) ;;
    @RUNTIME_VARIABLES@) mpcomm_hide "$mpcomm_name" ;;
    esac
  done
  set +f
  mpcomm_set DENO_NO_UPDATE_CHECK 1
  mpcomm_set DENO_NO_PACKAGE_JSON 1
  mpcomm_set DENO_DISABLE_NODE_SHIM 1
}

# Saves the environment as this shell received it, if the command $1 runs programs of the user. Only
# Linux shows it; the sh of macOS drops no variables. A variable holds at most 128 KiB.
# shellcheck disable=SC2030,SC2031 # PATH is meant for the subshells alone.
mpcomm_save_environment() {
  case $1 in tokenring | test) ;; *) return ;; esac
  [ -r /proc/self/environ ] || return
  { mpcomm_chunks=$(PATH=/usr/bin:/bin:$PATH && exec base64 -w 65536); } </proc/self/environ
  # A copy of a large environment may exceed the system's limit. Of the long variables that no shell
  # changes, the names are enough. Not every sed has -z.
  if [ ${#mpcomm_chunks} -gt 65536 ]; then
    {
      mpcomm_shorter=$(
        PATH=/usr/bin:/bin:$PATH
        LC_ALL=C sed -zE -e '/^(_|PWD|OLDPWD|IFS|PS.|SHELLOPTS|(BASH|mpcomm_|MPCOMM_)[^=]*)=/b' \
          -e '/^.{128}/s/^([A-Za-z_][A-Za-z0-9_]*)=.*/\1/' 2>/dev/null | base64 -w 65536
      )
    } </proc/self/environ
    mpcomm_chunks=${mpcomm_shorter:-$mpcomm_chunks}
  fi
  mpcomm_count=0
  for mpcomm_chunk in $mpcomm_chunks; do
    mpcomm_set "MPCOMM_ENVIRON_$mpcomm_count" "$mpcomm_chunk"
    mpcomm_count=$((mpcomm_count + 1))
  done
}

# Sets mpcomm_home to the user's cache, or to nothing.
mpcomm_find_home() {
  case ${XDG_CACHE_HOME:-} in
  /*) mpcomm_home=$XDG_CACHE_HOME/mpcomm ;;
  *)
    case ${HOME:-} in
    /*) mpcomm_home=$HOME/.cache/mpcomm ;;
    *) mpcomm_home= ;;
    esac
    ;;
  esac
}

# Sets mpcomm_temporary to the cache for a user without a usable home. After sudo, TMPDIR may belong to
# another user too: then this is in /tmp, and only mpcomm_in_tmpdir is in TMPDIR.
mpcomm_find_temporary() {
  case ${TMPDIR:-} in
  /*) mpcomm_temporary=$TMPDIR ;;
  *) mpcomm_temporary=/tmp ;;
  esac
  mpcomm_uid=$(id -u)
  mpcomm_in_tmpdir=$mpcomm_temporary/mpcomm-$mpcomm_uid
  (mpcomm_secure "$mpcomm_temporary/any-new-folder") >/dev/null
  [ $? -ne 1 ] || mpcomm_temporary=/tmp
  mpcomm_temporary=$mpcomm_temporary/mpcomm-$mpcomm_uid
}

# Makes the cache $1 if necessary, and sets mpcomm_cache to its real path. Fails, with the reason in
# mpcomm_cache, if another user could change it or its entries $2... Then it makes nothing.
mpcomm_open_cache() {
  # Deno keeps compiled code in the entry deno.
  mpcomm_cache=$(mpcomm_secure "$@" deno)
  case $? in
  0) [ ! -d "$mpcomm_cache/deno" ] || return 0 ;;
  1) return 1 ;;
  esac
  mpcomm_cache=$(umask 077 && mkdir -p "$mpcomm_cache/deno" 2>&1) || return
  mpcomm_cache=$(mpcomm_secure "$@" deno)
}

# Sets mpcomm_tuning to the runtime's further flags for the program's arguments. A machine may have many
# participants, and a coordinator runs for months: those two give up a little speed for less memory.
# Code that was compiled with other flags is of no use to them, and theirs would replace it. For a
# peer's flags, see PEER_FLAGS in src/os/self_command.ts. A chat and a manager are mostly idle, and
# would spend a third of their CPU time on optimizing code. They have a code cache of their own, because
# a class may start all its chats on one machine. DENO_DIR is changed for such a cache.
#
# Sets mpcomm_nice to a command that lowers the priority, or to nothing. A backup yields the CPU to the
# group; with a still lower priority it might read more slowly than the store is pruned.
mpcomm_tune() {
  mpcomm_nice=
  mpcomm_name=${2:-} # A ring node's name, unless it starts with a dash.
  case " $* " in
  ' coordinator backup '* | ' member backup '*)
    # Where setpriority is denied, as by systemd's SystemCallFilter, nice may fail or be killed.
    if { nice -n 5 /bin/sh -c :; } 2>/dev/null; then mpcomm_nice='nice -n 5'; fi ;;
  esac
  case " $* " in
  ' coordinator status'*' --watch'*) mpcomm_tuning= ;;
  ' tokenring'*' lock '*'-- '* | " tokenring ${mpcomm_name#-} status "* | ' member status '* | ' coordinator status '*)
    # These run most of their code once. Deno caches only what V8 compiles on loading, so V8 compiles all
    # functions then, and optimizes none. The variable also reaches a lock's guard and its temporary node,
    # which share the cache.
    mpcomm_tuning=
    [ -w "${DENO_DIR:-}" ] || return 0 # Every start would compile everything.
    DENO_DIR=$DENO_DIR/eager
    mpcomm_set DENO_V8_FLAGS --no-lazy,--no-sparkplug,--no-maglev,--no-turbofan,--min-semi-space-size=8 ;;
  ' participant'*' --stdin '* | ' coordinator remove '* | *' --help'*)
    mpcomm_tuning= ;;
  ' peer '*)
    mpcomm_tuning='--no-code-cache --v8-flags=--invocation-count-for-turbofan=300000,--invocation-count-for-maglev=100'
    mpcomm_tuning=$mpcomm_tuning,--minimum-invocations-after-ic-update=30,--no-baseline-batch-compilation ;;
  ' chat '* | ' manager '*)
    DENO_DIR=${DENO_DIR:-}/unoptimized
    mpcomm_tuning='--v8-flags=--no-maglev,--no-turbofan' ;;
  ' participant '*)
    mpcomm_set MALLOC_ARENA_MAX 1 # glibc would keep a pool for each thread.
    mpcomm_tuning='--no-code-cache --v8-flags=--max-semi-space-size=2,--no-turbofan,--no-sparkplug,--single-threaded-gc' ;;
  ' coordinator backup '* | ' coordinator restore '* | ' coordinator migrate '* | \
    ' member backup '* | ' member restore '*)
    # A copy keeps about 15 MiB, and the rest is garbage. By default V8 lets that pile up, and frees
    # buffers on another thread, so a long copy would take twice the memory of a short one.
    mpcomm_set MALLOC_ARENA_MAX 1
    mpcomm_tuning='--no-code-cache --v8-flags=--min-semi-space-size=8,--max-semi-space-size=8'
    mpcomm_tuning=$mpcomm_tuning,--no-allocation-site-pretenuring,--heap-growing-percent=60,--single-threaded-gc ;;
  ' coordinator '*) mpcomm_tuning='--no-code-cache --v8-flags=--max-semi-space-size=8' ;;
  ' judge '*)
    # A history takes up to 25 times its size in memory, and V8's default limit is at most 4 GiB.
    mpcomm_tuning='--no-code-cache --v8-flags=--max-old-space-size=32768' ;;
  *) mpcomm_tuning= ;;
  esac
}
