/**
 * Temporary faults, as shell commands. Each command undoes its own fault, so the fault ends even if its caller is
 * killed. Pure.
 */

/** A process group, given by its leader, or all other processes in the container that runs the command. */
export type Victims = { readonly group: number } | 'container';

export type TemporaryFault = (victims: Victims) => readonly [program: string, ...args: string[]];

/** This is longer than the default timeouts for an unresponsive instance or server. */
export const FAULT_SECONDS = 5;
/** No request that is sent later than this after the loss of a node may fail. */
export const NODE_LOSS_SECONDS = 8;

/** Freezes the processes with SIGSTOP. To their peers this looks like a network partition. */
export function freeze(seconds = FAULT_SECONDS): TemporaryFault {
  return (victims) => [
    '/bin/sh',
    '-c',
    `kill -s STOP -- "$1" || exit; sleep ${seconds}; kill -s CONT -- "$1"`,
    'sh',
    victims === 'container' ? '-1' : `-${victims.group}`,
  ];
}

/**
 * The script fails if it has limited no process. It restores the limit twice, because a process that started at that
 * moment has inherited it. The process group is the third field after the name (proc(5)).
 */
const FULL_DISK_SCRIPT = `group=$1 limited=
limit() {
  size=$1
  for folder in /proc/[0-9]*; do
    read -r stat < "$folder/stat" || continue
    set -- \${stat##*) }
    [ "$group" = any ] || [ "$group" = "$3" ] || continue
    [ "$folder" != "/proc/$$" ] && prlimit --pid "\${folder#/proc/}" --fsize="$size:" && limited=yes
  done
}
before=$(prlimit --fsize --output SOFT --noheadings --raw) || exit
limit 0; [ "$limited" ] || exit; sleep ${FAULT_SECONDS}; limit "$before"; limit "$before"; true`;

/** Simulates a full disk with a file size limit of zero. The real disk is not filled, because others need it. */
export const fullDisk: TemporaryFault = (victims) => [
  '/bin/sh',
  '-c',
  FULL_DISK_SCRIPT,
  'sh',
  victims === 'container' ? 'any' : String(victims.group),
];
