/** Says what a restore is about to do. Pure. */
import type { RestoreResult } from '../../backup/operations.ts';
import type { RestorePlan } from '../../backup/restore/plan-restore.ts';
import type { VolumeChoice, VolumesPlan } from '../../backup/volumes/plan-volumes.ts';
import { counted, listed, printable, timeText } from '../../base/format.ts';
import { shownStatement } from '../../migration/migration-failure.ts';

export function describePoint({ time, before }: RestorePlan): string {
  return before === undefined ? timeText(time) : `just before ${shown(before)}, at ${timeText(time)}`;
}

export function describePlan(plan: RestorePlan, isCopy: boolean): string[] {
  if (isCopy) return [`The copy gets the state of ${describePoint(plan)}.`];
  return [`The database goes back to ${describePoint(plan)}.`, ...describeLoss(plan)];
}

/** @param flags those that the command needs besides `--to` */
export function describeUndo(
  { undoTarget, replaced }: Pick<RestoreResult, 'undoTarget' | 'replaced'>,
  flags: string,
): string {
  if (undoTarget !== undefined) return `To undo this: holdfast restore --to ${undoTarget}${flags}`;
  return `The archive may lack some of the replaced data, which is therefore kept${replaced === undefined ? '' : ` in ${replaced}`}.`;
}

export function describeVolumes(plan: VolumesPlan | undefined, { time, archiveTime }: RestorePlan): string[] {
  const { restored = [], untouched = [], unknown = [] } = plan ?? {};
  return [
    ...restored.map((choice) => describeChoice(choice, (at) => timeText(at + time - archiveTime))),
    ...untouched.map((name) => `The volume ${name} has no snapshot for that time, and stays as it is.`),
    ...unknown.map(
      (id) => `The backup's volume ${id} is not restored, because holdfast.yaml does not back it up.`,
    ),
  ];
}

function describeChoice(
  { volume, earlier, later, lacksSince }: VolumeChoice,
  text: (time: number) => string,
): string {
  const times = [...(earlier === undefined ? [] : [earlier]), ...later].map(text);
  const source = `${times.length === 1 ? 'the snapshot' : 'the snapshots'} of ${listed(times)}`;
  const lack = lacksSince === undefined ? '' : ` Files written after ${text(lacksSince)} may be missing.`;
  return `The volume ${volume} gets its files of that time from ${source}.${lack}`;
}

function describeLoss({ transactions, inspected, tables, schemaChanges, erasures }: RestorePlan): string[] {
  const busiest = Object.entries(tables).toSorted(([, a], [, b]) => b - a);
  const examples =
    inspected === 0 ? '.' : inspected < transactions ? `. Of those, ${inspected} were read:` : ':';
  return [
    transactions === 0
      ? 'The archive has no later transaction.'
      : `This undoes ${counted(transactions, 'transaction')}${examples}`,
    ...(busiest.length === 0
      ? []
      : [`  rows of ${listed(busiest.map(([table, count]) => `${printable(table)} (${count})`))}`]),
    ...schemaChanges.map((statement) => `  ${shown(statement)}`),
    ...(erasures.length === 0 ? [] : ['Ledger payloads that were erased later stay erased.']),
  ];
}

function shown(statement: string): string {
  return printable(shownStatement(statement.replaceAll(/\/\* .*? \*\//g, '').trim()));
}
