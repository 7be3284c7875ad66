/**
 * The shell scripts that pack and unpack a volume's files. On a cluster they run in the service's image and as its user, so they use
 * only common options. Their arguments are the volume's folder, and a relative path in it.
 */
import { IMPORT_FOLDER, WORK_FOLDER } from '@holdfast/backup/volumes';

/** The exit code with which a script refuses the request. Its stderr says why. */
export const REFUSED = 64;

/** The last file of a complete archive. tar itself accepts one that ends between two files. */
export const END_MARKER = `${IMPORT_FOLDER}end`;

const OWN_NAMES = ['lost+found', `${WORK_FOLDER}*`, `${IMPORT_FOLDER}*`];

const START = `set -eu
refuse() { printf '%s\\n' "$1" >&2; exit ${REFUSED}; }
command -v tar >/dev/null || refuse "the service's image has no tar; add it there"
cd -P "$1"
root=$PWD
require_inside() { case $(cd -P "$1" && pwd)/ in "$root"/*) ;; *) refuse "a link in $1 leads out of the volume" ;; esac; }`;

export const EXPORT_SCRIPT = `${START}
[ -d "./$2" ] || refuse "the volume has no folder $2"
require_inside "./$2"
cd "./$2"
exec tar -cf - ${OWN_NAMES.map((name) => `'--exclude=./${name}'`).join(' ')} .`;

/**
 * Unpacks beside the present files, and then exchanges the two sets. The third argument says whether there may be any. A service that
 * starts as root usually gives its folder to the user that it then becomes, so root gives the files to the owner of the nearest folder.
 * Another import's files are renamed before they are deleted, so that it cannot install what is left of them if it is still running.
 */
export const IMPORT_SCRIPT = `${START}
path=./$2 replace=$3
each() {
  for entry in "$2"/* "$2"/.[!.]* "$2"/..?*; do
    case \${entry##*/} in ${OWN_NAMES.join(' | ')}) continue ;; esac
    if [ -e "$entry" ] || [ -L "$entry" ]; then "$1" "$entry" "\${3:-}" || return; fi
  done
}
has_no_file() { [ -d "$1" ] && [ ! -L "$1" ] && [ -r "$1" ] && each has_no_file "$1"; }
require_empty() {
  [ "$replace" = true ] || each has_no_file "$path" ||
    refuse 'the volume already has files there. Add --replace to delete them, or choose another folder in it with --path'
}
remove() { chmod -R u+rwX "$@" 2>/dev/null || :; rm -rf "$@"; }
cancel_others() {
  for other in ${IMPORT_FOLDER}*; do ! mv "$other/new" "$other/cancelled" 2>/dev/null || remove "$other/cancelled" || :; done
}
undo() { each mv "$work/old" "$path" && remove "$work"; }

nearest=$path; until [ -e "$nearest" ]; do created=$nearest nearest=\${nearest%/*}; done
[ -d "$nearest" ] || refuse "$nearest in the volume is not a folder"
require_inside "$nearest"
require_empty
cancel_others
work=$(mktemp -d "$root/${IMPORT_FOLDER}XXXXXX")
trap undo EXIT; trap 'exit 1' HUP INT TERM PIPE
mkdir "$work/new" "$work/old"
errors=$(tar -xpf - -C "$work/new" 2>&1) && is_unpacked=true || is_unpacked=false
[ -d "$work/new" ] || refuse 'another import into this volume has cancelled this one, which changed nothing'
printf %s "$errors" >&2
$is_unpacked
chmod u+rwx "$work/new"
rm "$work/new/${END_MARKER}" 2>/dev/null || { echo 'the files have not all arrived' >&2; exit 1; }
require_empty
mkdir -p "$path"
owner=$(stat -Lc %u:%g "$nearest")
[ "$(id -u)" != 0 ] || [ "\${owner%:*}" = 0 ] || chown -hR "$owner" "$work/new" "\${created:-$work/old}"
sync -f "$work" 2>/dev/null || sync
trap '' HUP INT TERM PIPE
mv "$work/new" "$work/whole"
each mv "$path" "$work/old"
each mv "$work/whole" "$path" || { each mv "$path" "$work/whole"; exit 1; }
trap - EXIT
sync -f "$work" 2>/dev/null || sync
cancel_others
remove ${IMPORT_FOLDER}* || :`;
