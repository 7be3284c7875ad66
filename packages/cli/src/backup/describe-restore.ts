/** Says what a restore is about to do. Pure. */
import type { RestorePlan, ResultOf, VolumeChoice } from '@holdfast/backup';
import { describeOmitted, type DependentStatement } from '@holdfast/backup/status';
import { counted, listed, printable, timeText } from '@holdfast/base/text';
import { shownStatement } from '@holdfast/migrator';

export function describePoint({ time, before }: RestorePlan): string {
  return before === undefined ? timeText(time) : `just before ${shown(before)}, at ${timeText(time)}`;
}

/** @param database the only one that is restored */
export function describePlan(plan: RestorePlan, isCopy: boolean, database?: string): string[] {
  const { omitted = [], lostSettings = [], failedOver } = plan;
  return [
    ...(isCopy ? [`The copy gets the state of ${describePoint(plan)}.`] : describeChange(plan, database)),
    ...describeOmitted(omitted, false).map((line) => `Note that ${line}.`),
    ...(lostSettings.length === 0
      ? []
      : [
          `The tables of that time were built under settings that database.settings lacks now, and keep them only until they are rebuilt: ${printable(lostSettings.join(', '))}.`,
        ]),
    ...(failedOver === undefined ? [] : [describeFailedOver(failedOver)]),
    ...describeInexact(plan),
  ];
}

/** The plan counts the transactions of all databases, so for one of them only its tables are named. */
function describeChange(plan: RestorePlan, database: string | undefined): string[] {
  if (database === undefined)
    return [`The database goes back to ${describePoint(plan)}.`, ...describeLoss(plan)];
  const tables = printable(listed(Object.keys(plan.tables)));
  const among = tables === '' ? '' : `, such as those to ${tables}`;
  return [
    `The database ${database} goes back to ${describePoint(plan)}.`,
    `That undoes all later writes to it${among}.`,
  ];
}

export function describeFailedOver(table: string): string {
  return `The table ${printable(table)} gets the values that a schema change computed on the former primary. The one after it may have had others.`;
}

/** Says which statements a restore cannot replay exactly, and how to avoid them. */
export function describeInexact({ inexact }: RestorePlan): string[] {
  if (inexact === undefined) return [];
  const { statements, before, after } = inexact;
  return [
    'This restore cannot be exact. It has to run schema changes again whose values depend on the server:',
    ...statements.map(
      ({ table, statement, reason }) =>
        `  ${printable(table)}, because ${printable(reason)}: ${shown(statement)}`,
    ),
    ...(before === undefined ? [] : [`The nearest exact point before it is --to ${before}.`]),
    after === undefined
      ? 'No base backup has followed it. If the database is running, holdfast backup now makes the present exact.'
      : `The nearest exact point after it is --to ${after}.`,
  ];
}

export function inexactResult(statements: readonly DependentStatement[]): string {
  const tables = [...new Set(statements.map(({ table }) => printable(table)))];
  return `The restore is not exact: ${tables.join(', ')} may have other values than the application saw, in the columns that a schema change filled.`;
}

/** @param flags point a command at the restored database */
export function describePrepared(ids: readonly string[], flags: string): string[] {
  if (ids.length === 0) return [];
  const command = (verb: string, id: string): string =>
    `  holdfast database shell -e "XA ${verb} ${id}"${flags}`;
  return [
    `${counted(ids.length, 'XA transaction was', 'XA transactions were')} prepared and not decided at that point. The rows stay locked until your transaction manager decides, or you run one of the two commands for each:`,
    ...ids.flatMap((id) => [command('COMMIT', id), command('ROLLBACK', id)]),
  ];
}

/** @param flags those that the command needs besides `--to` */
export function describeUndo(
  { undoTarget, replaced }: Pick<ResultOf<'restore'>, 'undoTarget' | 'replaced'>,
  flags: string,
): string {
  if (undoTarget !== undefined) return `To undo this: holdfast restore --to ${undoTarget}${flags}`;
  return `The archive may lack some of the replaced data, which is therefore kept${replaced === undefined ? '' : ` in ${replaced}`}.`;
}

export function describeVolumes(
  plan: ResultOf<'planVolumes'> | undefined,
  { time, archiveTime }: RestorePlan,
): string[] {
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
