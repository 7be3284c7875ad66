/**
 * Holdfast's SST method, which transfers nothing. The agents clone the data (clone.ts) before the server starts, and
 * Galera sends the later writes by IST. Galera still runs the script `wsrep_sst_METHOD` on both sides, so this one only
 * reports that the data is already there.
 */
import { writeFile } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { positionText, type GaleraPosition } from './position.ts';

export const SST_METHOD = 'holdfast';

/**
 * The joiner prints its address and position. The donor confirms that IST is enough, or fails. MariaDB 11.8 writes a login to
 * the donor's standard input, and fails the transfer if the script has exited by then.
 */
const SCRIPT = (position: string): string => `#!/bin/sh
# Written by Holdfast at each start.
while [ $# -gt 0 ]; do
  case "$1" in
    --role) role=$2 ;;
    --address) address=$2 ;;
    --gtid) gtid=$2 ;;
    --bypass) bypass=yes ;;
  esac
  shift
done
if [ "$role" = joiner ]; then
  echo "ready $address"
  echo "${position}"
elif [ "$bypass" = yes ]; then
  cat >/dev/null
  echo "done $gtid"
else
  echo 'the other server lacks more than this one has kept: its agent has to re-clone the data' >&2
  exit 61
fi
`;

export async function writeSstScript(folder: string, position: GaleraPosition | undefined): Promise<void> {
  const text = SCRIPT(position === undefined ? '' : positionText(position));
  await writeFile(join(folder, `wsrep_sst_${SST_METHOD}`), text, { mode: 0o700 });
}

/** Adds the script's folder to the server's PATH. */
export function pathWithSstScript(searchPath: string, folder: string): string {
  return `${searchPath}${delimiter}${folder}`;
}
