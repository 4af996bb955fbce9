#!/bin/sh
{ # The shell reads all of the head before it runs any of it: half a head is a syntax error.
# mpcomm @VERSION@, a self-extracting executable for @SYSTEM@.
#
# Behind this head lie two gzip streams: the program, and the Deno runtime that runs it. The first
# start unpacks both into the user's cache, each under its own hash. Later starts find them there.
# Wanted: a POSIX sh, its usual tools and gzip; on Linux, glibc.
#
# All variables outside of subshells are prefixed: had the environment exported one of them, the
# program would see it changed.

mpcomm_program=@PROGRAM_HASH@/mpcomm.js
mpcomm_runtime=@RUNTIME_HASH@/mpcomm

mpcomm_fail() {
  printf 'mpcomm: %s\n' "$1" >&2
  exit 1
}

# Fails unless all of these tools are there. Looking for them costs no process.
mpcomm_need() {
  for mpcomm_tool in "$@"; do
    command -v "$mpcomm_tool" >/dev/null ||
      mpcomm_fail "$mpcomm_tool is missing, and the first start needs it: install it, or correct PATH"
  done
}

# Whether the part $1 is there. The size matters: a crash of the machine can leave an empty file.
mpcomm_has() {
  [ -s "$1" ] && [ -x "$1" ]
}

# Whether all modules of the program are in the cache $1. The main one comes last, but who cleans up
# temporary folders may remove any.
mpcomm_has_program() {
  mpcomm_has "$1/$mpcomm_program" || return
  set -- "$1/${mpcomm_program%/*}"/*.js
  [ $# -eq @MODULE_COUNT@ ]
}

@START@

# Like mpcomm_open_cache, for the entries that this file runs. The last resort ignores the parents.
mpcomm_is_last_resort=false
mpcomm_open() {
  if $mpcomm_is_last_resort; then
    mpcomm_cache=$(umask 077 && mkdir -p "${1%/*}" 2>&1) || return
    mkdir -m 700 "$1" 2>/dev/null
    mpcomm_cache="cannot make it for this user alone"
    mpcomm_is_private "$1" && mpcomm_cache=$1
    return
  fi
  mpcomm_open_cache "$1" "${mpcomm_runtime%/*}" "$mpcomm_runtime" \
    "${mpcomm_program%/*}" "$mpcomm_program"
}

# Becomes the program if the cache $1 holds both parts, and is secure; returns otherwise.
mpcomm_start() {
  mpcomm_has "$1/$mpcomm_program" && mpcomm_open "$1" || return 0
  mpcomm_has_program "$mpcomm_cache" && mpcomm_has "$mpcomm_cache/$mpcomm_runtime" || return 0
  shift
  mpcomm_save_environment "${1:-}"
  mpcomm_set MPCOMM_EXECUTABLE "$mpcomm_self"
  mpcomm_set DENO_DIR "$mpcomm_cache/deno"
  mpcomm_tune "$@"
  # shellcheck disable=SC2086 # They have several words, or none.
  exec $mpcomm_nice "$mpcomm_cache/$mpcomm_runtime" run @FLAGS@ $mpcomm_tuning "$mpcomm_cache/$mpcomm_program" "$@"
}

# Writes $2 bytes from byte $1 of this file.
mpcomm_slice() {
  tail -c "+$1" "$mpcomm_self" | head -c "$2"
}

# Unpacks the part $1 from the gzip stream at byte $2, $3 bytes long: $4 bytes, from byte $5 of what
# is in the stream. The part gets its name when it is complete and on disk, in one step that never
# replaces a file that somebody else may be running. Exits with 3 if the stream is damaged, and with 4
# if this system can't run the runtime from any folder.
mpcomm_part() {
  mpcomm_has "$1" && return
  flaw=$(mkdir -p "${1%/*}" 2>&1) || mpcomm_give_up "$flaw"
  # What a killed first start left behind.
  find "${1%/*}" -name '*.new.*' -mtime +0 -exec rm -f {} +
  attempt=0
  until flaw=$({ set -C && : >"$1.new.$$.$attempt"; } 2>&1); do
    attempt=$((attempt + 1))
    [ "$attempt" -lt 5 ] || mpcomm_give_up "$flaw"
  done
  new=$1.new.$$.$attempt
  chmod 700 "$new" || exit 1
  # A noexec mount shows now, before the work: every start may try it on its way to the last resort.
  [ -x "$new" ] || mpcomm_give_up "its file system doesn't let programs run (noexec)"
  # gzip finds damage at the end of its stream, so all of that is read; and it says so through
  # descriptor 3, since the status of a pipeline is that of its last command.
  flaw=$({ { mpcomm_slice "$2" "$3" | gzip -dc || echo gzip >&3; } |
    tail -c "+$5" | { head -c "$4" && cat >/dev/null; } >"$new"; } 3>&1)
  if [ -n "$flaw" ] || [ $(($(wc -c <"$new"))) -ne "$4" ]; then
    mpcomm_slice "$2" "$3" | gzip -t 2>/dev/null || exit 3
    exit 1
  fi
  case $1 in
  *.mjs) ;; # Only the runtime can be tried by itself.
  *) { trial=$("$new" --version 2>&1 </dev/null); } 2>/dev/null || mpcomm_refused $? "$trial" ;;
  esac
  sync "$new" 2>/dev/null # Where that cannot be had, a crash of the machine is a risk.
  ln "$new" "$1" 2>/dev/null || mpcomm_has "$1" || mv -f "$new" "$1" || exit 1
  rm -f "$new"
}

# Gives up on a folder, with the cause at the end of a tool's message $1.
mpcomm_give_up() {
  printf '%s\n' "${1##*: }"
  exit 1
}

# Ends with the reason why the runtime has failed, from its status $1 and its output $2. Without the
# right libc the system says no more than that something was not found.
mpcomm_refused() {
  # shellcheck disable=SC2195 # The placeholder is filled in.
  case "$1 @SYSTEM@: $2" in
  *'out of memory'* | *'llocate memory'* | *'failed to map'* | *'memory allocation'*)
    echo "not enough memory: free some, or raise the limits of ulimit -v and -d" ;;
  *'temporarily unavailable'*) echo "too many processes: end some, or raise the limit of ulimit -u" ;;
  *'Too many open files'*) echo "too many open files: raise the limit of ulimit -n" ;;
  *'shared libraries: '*)
    library=${2#*shared libraries: }
    echo "it needs the library ${library%%:*}: install that" ;;
  *Linux*GLIBC_* | 12[67]' Linux'*'not found'* | 12[67]' Linux'*'No such file'*)
    echo "it needs glibc 2.27 or newer: use a system or container that has it, such as Debian" ;;
  *.npmrc*'Not a directory'*) echo "HOME is $HOME: set it to a folder" ;;
  *dyld*) echo "this macOS can't load it, and may need an update: $2" ;;
  126*) mpcomm_give_up "the system refuses to run programs from there (${2##*: })" ;;
  137*) mpcomm_give_up "its runtime was killed (check the free memory, and any security software)" ;;
  129* | 1[3-5][0-9]*)
    echo "it died of SIG$(kill -l "$1"): check ulimit -a, and any sandbox or emulator${2:+: $2}" ;;
  *) printf '%s\n' "${2:-its runtime exited with code $1}" && exit 1 ;;
  esac
  exit 4
}

# Unpacks both parts into the cache $1. A subshell: umask, traps and variables stay in it.
mpcomm_unpack() (
  umask 077
  export LC_ALL=C NO_COLOR=1 # mpcomm_refused reads messages.
  new=
  trap '[ -z "$new" ] || rm -f "$new"' EXIT
  trap 'exit 1' HUP INT PIPE TERM
  mpcomm_part "$1/$mpcomm_runtime" @RUNTIME_FROM@ @RUNTIME_LENGTH@ @RUNTIME_SIZE@ @RUNTIME_BEGIN@
  mpcomm_has_program "$1" && exit
  modules=$1/${mpcomm_program%/*}/modules.mjs
  mpcomm_part "$modules" @PROGRAM_FROM@ @PROGRAM_LENGTH@ @PROGRAM_SIZE@ @PROGRAM_BEGIN@
  {
    trial=$(DENO_DIR=$1/deno "$1/$mpcomm_runtime" run @FLAGS@ "$modules" "${modules%/*}" 2>&1)
  } </dev/null 2>/dev/null
  code=$?
  # Another first start may have written them, and removed the script and the staging folders.
  [ $code -eq 0 ] || mpcomm_has_program "$1" || mpcomm_refused $code "$trial"
  rm -rf "$modules" "${modules%/*}"/staging.* || : # Another one may still be writing there.
)

# Unpacks into the cache $1 and becomes the program. Returns if that failed, with the reason, one
# line, in mpcomm_reason.
mpcomm_unpack_and_start() {
  if mpcomm_open "$1"; then
    mpcomm_reason=$(mpcomm_unpack "$mpcomm_cache" 2>&1)
  else
    mpcomm_reason=${mpcomm_cache##*: } && false
  fi
  mpcomm_status=$?
  # shellcheck disable=SC2086 # Splitting makes one line of it.
  mpcomm_reason=$(set -f && echo ${mpcomm_reason:-cannot write})
  case $mpcomm_status in
  0) mpcomm_start "$@" && mpcomm_reason="it vanished" ;;
  3) mpcomm_fail "$mpcomm_self is damaged, copy it again" ;;
  4) mpcomm_fail "cannot start its runtime: $mpcomm_reason" ;;
  esac
  mpcomm_reason="cannot unpack into $1: $mpcomm_reason"
}

# Whether the directory $1 is the user's own and closed to everybody else. It may have inherited the
# setgid bit.
mpcomm_is_private() (
  set -f
  # shellcheck disable=SC2046 # Splitting is wanted: mode, links, owner.
  set -- $(ls -ldn "$1" 2>/dev/null)
  case ${1:-} in
  drwx--[-S]---*) [ "$3" = "$mpcomm_uid" ] ;;
  *) false ;;
  esac
)

# This file, as an absolute path. Every start comes by here, so it costs no process.
mpcomm_self=$0
[ -f "$mpcomm_self" ] || mpcomm_self=$(command -v "$0")
case $mpcomm_self in
/*) ;;
*) mpcomm_self=${PWD%/}/${mpcomm_self#./} ;;
esac

mpcomm_hide_runtime_variables
mpcomm_find_home
[ -z "$mpcomm_home" ] || mpcomm_start "$mpcomm_home" "$@"

# From here on it is a first start, or one without a home to write to.

mpcomm_need id ls
mpcomm_find_temporary
if mpcomm_is_private "$mpcomm_temporary"; then mpcomm_start "$mpcomm_temporary" "$@"; fi

if ! [ -f "$mpcomm_self" ] || ! [ -r "$mpcomm_self" ]; then mpcomm_fail "cannot read $0: save it as a readable file, and run that"; fi
mpcomm_need uname wc tail head cat gzip mkdir find rm chmod ln mv
[ "$(uname -sm)" = '@SYSTEM@' ] ||
  mpcomm_fail "$mpcomm_self is made for @SYSTEM@, this is $(uname -sm): use the file for this system"
[ $(($(wc -c <"$mpcomm_self"))) -ge @TOTAL_SIZE@ ] ||
  mpcomm_fail "$mpcomm_self is truncated, copy it again"

mpcomm_reasons=
if [ -n "$mpcomm_home" ]; then
  mpcomm_unpack_and_start "$mpcomm_home" "$@"
  mpcomm_reasons="$mpcomm_reason; "
fi
mpcomm_reason=$(mkdir -m 700 "$mpcomm_temporary" 2>&1)
mpcomm_reason="cannot make $mpcomm_temporary: ${mpcomm_reason##*: }"
[ ! -e "$mpcomm_temporary" ] || mpcomm_reason="cannot make $mpcomm_temporary for this user alone"
if mpcomm_is_private "$mpcomm_temporary"; then mpcomm_unpack_and_start "$mpcomm_temporary" "$@"; fi
mpcomm_reasons=$mpcomm_reasons$mpcomm_reason

# No secure place works. A user other than root may use a private folder although others can write to a
# parent, as to an emptyDir of Kubernetes.
mpcomm_is_last_resort=true
mpcomm_remedy="; set XDG_CACHE_HOME to a writable folder that has 150 MB free and lets programs run"
[ "$mpcomm_in_tmpdir" != "$mpcomm_temporary" ] || mpcomm_in_tmpdir=
for mpcomm_place in "$mpcomm_home" "$mpcomm_in_tmpdir" "$mpcomm_temporary"; do
  [ -n "$mpcomm_place" ] || continue
  (mpcomm_secure "$mpcomm_place") >/dev/null
  [ $? -eq 1 ] || continue # It has failed for another reason.
  mpcomm_remedy="; set XDG_CACHE_HOME or TMPDIR to a folder that no other user can change"
  [ "$mpcomm_uid" -gt 0 ] || break
  mpcomm_unpack_and_start "$mpcomm_place" "$@"
  if mpcomm_is_private "$mpcomm_place"; then mpcomm_reasons="$mpcomm_reasons; $mpcomm_reason"; fi
done
mpcomm_fail "$mpcomm_reasons$mpcomm_remedy"
}
