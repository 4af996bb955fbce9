/**
 * Checks that no other user can replace the code in a folder. This is shell code, because it runs
 * before mpcomm does: in the launcher scripts, and on hosts reached by ssh.
 */

/**
 * Defines the shell function `mpcomm_secure FOLDER [ENTRY...]`, to be called in a command
 * substitution. On success the function prints the absolute path FOLDER with symbolic links
 * resolved, and returns 0. It returns 2 if FOLDER doesn't exist yet; check again after creating the
 * folder. On failure it prints the problem and returns 1. It starts one process, `ls`.
 *
 * FOLDER and each ENTRY that exists must belong to this user or to root. Their parent folders, both
 * as written and as resolved, may also belong to the owner of `/`, which is how root appears in a
 * user namespace. No other user may write to any of these paths, except to a parent with the sticky
 * bit, such as /tmp. Group write permission is allowed if the group has the owner's name, since
 * many systems use such private groups with umask 002.
 */
export const CHECK_FOLDER_SCRIPT: string = `# shellcheck disable=SC2046,SC2086,SC2254
mpcomm_secure() {
  set -f
  IFS='
'
  PATH=/usr/bin:/bin:$PATH
  export LC_ALL=C QUOTING_STYLE=literal
  folder=$1 missing='' paths=/
  shift
  until [ -e "$folder/" ]; do missing=/\${folder##*/}$missing folder=\${folder%/*}; done
  cd -P "$folder/" 2>/dev/null || { echo "$folder isn't accessible" && return 1; }
  case $folder$missing$PWD in *"$IFS"*) echo "its path has a line break" && return 1 ;; esac
  for path in "$folder" "$PWD"; do
    while [ -n "$path" ]; do paths=$paths$IFS$path path=\${path%/*}; done
    [ "$folder" != "$PWD" ] || break
  done
  [ -n "$missing" ] || for entry in '' "$@"; do
    [ ! -h "./$entry" ] || { echo "$PWD/$entry is a symbolic link" && return 1; }
    [ ! -e "./$entry" ] || paths=$paths$IFS./$entry
  done
  lines=$(exec ls -ldnL $paths 2>/dev/null) || { echo "ls can't list $folder" && return 1; }
  root=0
  for line in $lines; do
    IFS=' '
    set -- $line
    case $line in
    *' /') root=$3 && continue ;;
    *' /'*) path=/\${line#* /} owners=" 0 $root " sticky='d????????[tT]*' ;;
    *) path=$PWD/\${line##* ./} owners=' 0 ' sticky='' ;;
    esac
    case $owners in
    *" $3 "*) ;;
    *) [ -O "$path" ] || { echo "\${path%/} belongs to another user" && return 1; } ;;
    esac
    case $1 in
    $sticky) continue ;;
    ????????w* | ?????w????+) ;;
    ?????w*) set -- $(ls -ldL "$path") && [ "$3" = "$4" ] && continue ;;
    *) continue ;;
    esac
    echo "other users can write to \${path%/}" && return 1
  done
  printf '%s\\n' "\${PWD%/}$missing"
  [ -z "$missing" ] || return 2
}`;
