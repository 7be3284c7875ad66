/**
 * The BusyBox script that gives an empty volume the files and the owner that the image has at its path. Its arguments are pairs of
 * a folder in the image and a mounted volume.
 *
 * Pods may run it at the same time and die at any point, and a shared file system may have no locks. So each pod copies into a folder
 * of its own, and one rename decides whose copy is staged. Any pod then moves the staged entries into place.
 */
import { IMPORT_FOLDER } from '@holdfast/backup/volumes';

/** Backups, restores and exports ignore names that begin like an import's. */
const WORK = `${IMPORT_FOLDER}image`;

export const FILL_SCRIPT = `set -u
staged=${WORK} own=${WORK}.$(hostname)
exists() { [ -e "$1" ] || [ -L "$1" ]; }
each() { for entry in "$2"/* "$2"/.[!.]* "$2"/..?*; do ! exists "$entry" || "$1" "\${entry##*/}" || return; done; }
is_no_data() { case $1 in lost+found | ${WORK}*) ;; *) false ;; esac; }
is_empty() { [ -r . ] && each is_no_data .; }
was_staged() { is_no_data "$1" || { exists "$staged/names/$1" && ! exists "$staged/files/$1"; }; }
list() { : > "$own/names/$1" && { [ -L "$own/files/$1" ] || [ ! -d "$own/files/$1" ] || chmod u+w "$own/files/$1"; }; }
move() { mv -nT "$staged/files/$1" "./$1" || ! exists "$staged/files/$1"; }
# A process for each entry is slow, so one moves what it can first.
move_all() { mv -n "$staged"/files/* . 2>/dev/null; each move "$staged/files"; }
remove() { chmod -R u+rwX "$own"; rm -rf "$own"; } 2>/dev/null
discard() { remove; mv -T "$1" "$own" 2>/dev/null; remove; }
adopt() {
  set -- $(stat -Lc '%u %g 0%a' "$image") $(stat -c 0%a .)
  # The kubelet would change every file if the group that it has set were gone, so the image's group gets its access as others.
  if [ -g . ]; then owner=$1 extra=$(($2 == 0 || $2 == $1 ? 0 : $3 >> 3 & 7)); else owner=$1:$2 extra=0; fi
  chown "$owner" . && chmod "$(printf %o $(($3 | $4 | extra)))" .
}
copy() {
  remove; mkdir -m 777 "$own" "$own/names" || return
  # What the service's user may not read is of no use to it.
  errors=$(cp -a "$image/." "$own/files" 2>&1) || { [ -n "$errors" ] && ! echo "$errors" | grep -qvE "Permission denied|can't preserve"; } ||
    { echo "$errors" | tail -n 3; return 1; }
  [ -z "$errors" ] || echo "$errors" | head -n 20
  chmod 777 "$own/files" && each list "$own/files" && sync -f . && mv -T "$own" "$staged"
}
fill() {
  if [ -d "$image" ] && [ -w . ] && [ ! -e "$staged" ] && is_empty; then
    [ "$(id -u)" != 0 ] || adopt
    copy || { remove; [ -e "$staged" ] || ! is_empty; } || return
  fi
  if [ -e "$staged" ]; then
    if each was_staged .; then move_all && sync -f . || return; fi
    discard "$staged"
  fi
  is_empty || for other in "$staged".*; do [ ! -e "$other" ] || discard "$other"; done
  return 0
}
while [ $# -gt 0 ]; do
  image=$1
  cd "$2" && fill || { echo "cannot copy the image's $1 into its new volume. If that is full, raise its size"; exit 1; }
  shift 2
done`;
