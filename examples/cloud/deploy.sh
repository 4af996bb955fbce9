#!/bin/sh
# `mpcomm deploy` with the executable of a release and short options.

usage() {
  cat <<'END'
Usage: deploy.sh [OPTIONS] [VERB [OPTIONS]]

Short for "mpcomm deploy", which is explained below, with the executable for
this machine out of a release:

  -i INVENTORY  --inventory: the file with your hosts (default: inventory.txt
                beside this file, if you have written one)
  -e DIR        --executables (default: ../../dist/release beside this file if
                that is there, else this folder)
  -o DIR        --out
  -F FILE       --ssh-config
  -q            --quiet

END
}

case $0 in */*) here=${0%/*} ;; *) here=. ;; esac
inventory=''
executables=$here/../../dist/release
[ -d "$executables" ] || executables=.
help='' before=''

# Each word goes to the end, until all have been there.
for word; do
  shift
  case $before in
    -i | --inventory) inventory=$word ;;
    -e | --executables) executables=$word ;;
    -o) set -- "$@" --out "$word" ;;
    -F) set -- "$@" --ssh-config "$word" ;;
    *)
      case $word in
        -[ieoF] | --inventory | --executables) before=$word && continue ;;
        --inventory=*) inventory=${word#*=} && continue ;;
        --executables=*) executables=${word#*=} && continue ;;
        -q) word=--quiet ;;
        -h | --help) help=1 ;;
      esac
      set -- "$@" "$word"
      ;;
  esac
  before=''
done
[ -z "$before" ] || {
  echo "deploy.sh: $before wants a value" >&2
  exit 2
}

[ -n "$inventory" ] || inventory=$here/inventory.txt
[ -n "$help" ] || [ -e "$inventory" ] || {
  echo "deploy.sh: $inventory doesn't exist: name the file with your hosts with -i FILE" \
    "($here/inventory.example.txt shows how to write one)" >&2
  exit 2
}

case $(uname -sm) in
  "Darwin x86_64") platform=macos-x86_64 ;;
  Darwin*) platform=macos-arm64 ;;
  *x86_64) platform=linux-x86_64 ;;
  *) platform=linux-arm64 ;;
esac
program=$executables/mpcomm-$platform
# A file that was downloaded isn't executable yet.
[ -z "$help" ] || usage
[ -x "$program" ] || chmod +x "$program" 2>/dev/null || {
  echo "deploy.sh: there is no executable for this machine, $program: see -e" >&2
  exit 2
}
exec "$program" deploy --inventory "$inventory" --executables "$executables" "$@"
