/**
 * Faults that last for some seconds, as commands. Each undoes what it has done, so the fault ends also when whoever started the
 * command is killed. Pure.
 */

/** A process group, by its leader; or all other processes of the container in which the command runs. */
export type Victims = { readonly group: number } | 'container';

export type PassingFault = (victims: Victims) => readonly [program: string, ...args: string[]];

/** Longer than anybody waits for a silent instance or server; s. */
export const FAULT_SECONDS = 5;

/** The processes stand still. To all others that is what a machine without a network is. */
export const standStill: PassingFault = (victims) => [
  '/bin/sh',
  '-c',
  `kill -s STOP -- "$1" || exit; sleep ${FAULT_SECONDS}; kill -s CONT -- "$1"`,
  'sh',
  victims === 'container' ? '-1' : `-${victims.group}`,
];

/**
 * Fails when it has limited no process but itself. Twice at the end: a process that was started just then has inherited the limit.
 * The group is the third field behind the name (proc(5)).
 */
const WITHOUT_ROOM = `group=$1 limited=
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

/** The kernel refuses the processes every write to a file. The disk is not filled, since others need it. */
export const withoutRoom: PassingFault = (victims) => [
  '/bin/sh',
  '-c',
  WITHOUT_ROOM,
  'sh',
  victims === 'container' ? 'any' : String(victims.group),
];
