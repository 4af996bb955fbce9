#!/usr/bin/env sh
# Starts mpcomm @VERSION@ from its npm package, with the Deno that npm installed for it.
# Made from commit @COMMIT@.
#
# npm's command is a link to this file. On Windows it is a script that starts the program of the first
# line: Git has a sh there, but not in /bin.

mpcomm_fail() {
  printf 'mpcomm: %s\n' "$1" >&2
  exit 1
}

@START@

# All variables are prefixed: had the environment exported one of them, the program would see it
# changed.
mpcomm_package=$(readlink -f "$0") || mpcomm_fail "cannot find out where $0 is"
mpcomm_package=${mpcomm_package%/*}

# npm puts what a package needs where Node.js looks for it: in the nearest folder upwards.
mpcomm_place=$mpcomm_package
until [ -e "$mpcomm_place/node_modules/deno" ]; do
  [ -n "$mpcomm_place" ] || mpcomm_fail "Deno is missing beside $mpcomm_package: install mpcomm again"
  mpcomm_place=${mpcomm_place%/*}
done
mpcomm_place=$mpcomm_place/node_modules/deno

mpcomm_hide_runtime_variables
mpcomm_save_environment "${1:-}"
mpcomm_set MPCOMM_EXECUTABLE ""
mpcomm_find_home
if [ -n "$mpcomm_home" ] && mpcomm_open_cache "$mpcomm_home"; then :
elif mpcomm_find_temporary && mpcomm_open_cache "$mpcomm_temporary"; then :
else mpcomm_cache=/dev/null; fi # Deno works without a cache, but starts more slowly.
mpcomm_set DENO_DIR "$mpcomm_cache/deno"
mpcomm_tune "$@"
# The first of these is made by a script of that package, which npm may have been told not to run.
for mpcomm_runtime in "$mpcomm_place/deno" \
  "$mpcomm_place"/node_modules/@deno/*/deno "$mpcomm_place"/../@deno/*/deno; do
  # shellcheck disable=SC2086 # The tuning has several words, or none.
  [ ! -x "$mpcomm_runtime" ] ||
    exec $mpcomm_nice "$mpcomm_runtime" run @FLAGS@ $mpcomm_tuning "$mpcomm_package/program/mpcomm.js" "$@"
done
mpcomm_fail "there is no Deno for this machine in $mpcomm_place: install mpcomm again"
