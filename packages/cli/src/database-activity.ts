/** `holdfast database top`, `kill` and `queries`. */
import { EXIT_FAILED, sleep, UserError } from '@holdfast/base';
import { counted, duration, printable, timeText } from '@holdfast/base/text';
import { platformOf, targetFlags } from '@holdfast/client';
import {
  changeText,
  queriesOf,
  rowsText,
  spreadText,
  shortDuration,
  topOf,
  type Top,
  type TopConnection,
} from '@holdfast/client/database';
import { preparedAdvice } from './operations/database/lock-waits.ts';
import { killOperation } from '@holdfast/client/operations';
import { shortened } from '@holdfast/mariadb/activity';
import {
  changedQueries,
  type PlanStep,
  type QueryRanking,
  type RankedQuery,
} from '@holdfast/sql-proxy/statistics';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { LiveDisplay } from './display/live-display.ts';
import { print, printJson } from './display/output.ts';
import { durationOf } from './duration-option.ts';

export interface TopOptions extends CommonOptions {
  readonly watch?: boolean;
}

export interface QueriesOptions extends CommonOptions {
  readonly since: string;
  readonly limit: number;
  readonly service?: string;
}

const WATCH_INTERVAL = 1_000;
/** A list shows this many characters of a statement, and this many of the changes. */
const LISTED_LENGTH = 120;
const LISTED_CHANGES = 10;

/** @returns 1 if a server could not be asked */
export async function databaseTop(options: TopOptions, context: CommandContext): Promise<number> {
  const target = targetOf(options, context);
  const access = await platformOf(target).activity(target);
  const isLive = options.watch === true && context.stdout.isTTY && options.json !== true;
  const display = isLive ? new LiveDisplay(context.stdout) : undefined;
  for (;;) {
    const top = await topOf(access);
    if (options.json === true) printJson(context, top);
    else if (display === undefined) print(context, topText(top, targetFlags(options)));
    else display.draw(topText(top, targetFlags(options)));
    if (options.watch !== true) return top.unreachable.length === 0 ? 0 : EXIT_FAILED;
    await sleep(WATCH_INTERVAL, context.interrupted);
    if (context.interrupted.aborted) return 0;
  }
}

function topText(top: Top, flags: string): string {
  const { connections, unreachable } = top;
  const cause = connections.find(
    ({ blocks, waitsFor, isInternal }) => blocks.length > 0 && !waitsFor && !isInternal,
  );
  const header = ['ID', 'SERVICE', 'INSTANCE', 'TIME', 'TRANSACTION', 'STATE', 'STATEMENT'];
  return [
    ...(connections.length === 0
      ? ['No statement is running, and no transaction is open.']
      : table([header, ...connections.map(topRow)])),
    ...unreachable.map(({ server, reason }) => `${server} does not respond: ${reason}`),
    ...(cause === undefined
      ? []
      : [`\n${cause.id} holds up the others. To end it: holdfast database kill ${cause.id}${flags}`]),
    ...preparedAdvice(top, flags),
  ].join('\n');
}

function topRow({
  id,
  owner,
  instance = '-',
  time,
  transaction,
  state,
  statement,
  waitsFor,
}: TopConnection): string[] {
  const holders = waitsFor?.holders.slice(0, 3).join(', ') ?? '';
  const changed = transaction?.rowsChanged ? `, ${counted(transaction.rowsChanged, 'row')} changed` : '';
  return [
    id,
    owner,
    instance,
    duration(time),
    transaction === undefined ? '-' : `${duration(transaction.time)}${changed}`,
    waitsFor === undefined
      ? state
      : `waits for ${holders === '' ? waitsFor.lock : `${holders} (${waitsFor.lock})`}`,
    shortened(statement, LISTED_LENGTH),
  ];
}

/** @returns 1 if the connection has yet to end */
export async function databaseKill(
  id: string,
  options: CommonOptions,
  context: CommandContext,
): Promise<number> {
  const killed = await killOperation(id).run(undefined, targetOf(options, context));
  const later = `It keeps its locks until then; see: holdfast database top${targetFlags(options)}`;
  const outcomes = {
    ended: 'has ended, and what it had not committed is rolled back.',
    'rolling-back': `ends when its rollback is complete. ${later}`,
    committing: `ends when its commit is acknowledged. ${later}`,
  };
  if (options.json === true) printJson(context, killed);
  else print(context, `Connection ${id} of ${printable(killed.owner)} ${outcomes[killed.outcome]}`);
  return killed.outcome === 'ended' ? 0 : EXIT_FAILED;
}

export async function databaseQueries(
  id: string | undefined,
  options: QueriesOptions,
  context: CommandContext,
): Promise<number> {
  const { since, limit, service } = options;
  const request = { span: durationOf('--since', since), limit, service, id };
  const target = targetOf(options, context);
  const ranking = await queriesOf(await platformOf(target).activity(target), request);
  const flags = targetFlags(options);
  if (id !== undefined && ranking.queries.length === 0)
    throw new UserError(
      `no statement ${JSON.stringify(id)} has run in the last ${since}; see: holdfast database queries${flags}`,
    );
  if (options.json === true) printJson(context, ranking);
  else print(context, id === undefined ? rankingText(ranking, options) : detailText(ranking.queries));
  return 0;
}

function rankingText({ from, queries, statements, time }: QueryRanking, options: QueriesOptions): string {
  const since = `since ${timeText(from - (from % 1_000))}`;
  const changed = changedQueries(queries);
  const [first] = [...changed, ...queries];
  if (first === undefined)
    return `No statement${options.service === undefined ? '' : ` of ${options.service}`} has run ${since}.`;
  const shown = queries.slice(0, options.limit);
  const rows = shown.map((one) => [one.id, ...figuresOf(one), shortened(one.statement, LISTED_LENGTH)]);
  return [
    ...(changed.length === 0
      ? []
      : ['Since the last release:', ...changed.slice(0, LISTED_CHANGES).flatMap(changeLines)]),
    ...(changed.length > LISTED_CHANGES
      ? [`  and ${changed.length - LISTED_CHANGES} more, which --json lists`]
      : []),
    `${changed.length === 0 ? '' : '\n'}${counted(statements, 'statement')} took ${shortDuration(time)} ${since}:`,
    ...table([['ID', ...FIGURES, 'STATEMENT'], ...rows]),
    ...spreadLines(shown),
    `\nFor a statement's plan: holdfast database queries ${first.id}${targetFlags(options)}`,
  ].join('\n');
}

function spreadLines(queries: readonly RankedQuery[]): string[] {
  const rows = queries
    .filter(({ spread }) => spread !== undefined)
    .map((one) => [one.id, one.service, one.version || '-', spreadText(one) ?? '']);
  return rows.length === 0 ? [] : ['\nWhere they ran:', ...table(rows)];
}

export function changeLines(query: RankedQuery): string[] {
  const { id, service, statement } = query;
  return [
    `  ${id}  ${service}  ${shortened(statement, LISTED_LENGTH)}`,
    `            ${changeText(query)}`,
  ].map(printable);
}

const FIGURES = ['SERVICE', 'VERSION', 'TOTAL', 'COUNT', 'P95', 'ROWS EXAMINED'];

function figuresOf(query: RankedQuery): string[] {
  const { service, version, time, count, p95 } = query;
  return [
    service,
    version || '-',
    shortDuration(time),
    count.toLocaleString('en'),
    shortDuration(p95),
    rowsText(query),
  ];
}

/** @param queries one statement in each service and version */
function detailText(queries: readonly RankedQuery[]): string {
  const [main] = [
    ...changedQueries(queries),
    ...queries.filter(({ plan }) => plan !== undefined),
    ...queries,
  ];
  if (main === undefined) return '';
  const { statement, plan, change } = main;
  const before = change?.kind === 'slower' ? change.before.plan : undefined;
  return [
    `${printable(statement)}\n`,
    ...table([FIGURES, ...queries.map(figuresOf)]),
    ...spreadLines(queries),
    ...(change === undefined ? [] : [`\nSince the last release: ${printable(changeText(main) ?? '')}`]),
    ...(plan === undefined
      ? ['\nIt has no plan. Only reads of tables, and updates and deletes of one table, are explained.']
      : ['\nPlan:', ...planTable(plan)]),
    ...(before === undefined ? [] : ['\nPlan before the release:', ...planTable(before)]),
  ].join('\n');
}

function planTable(plan: readonly PlanStep[]): string[] {
  const rows = plan.map(({ table: name, type, key, rows: count, extra }) =>
    [name, type, key, String(count), extra].map((text) => text || '-'),
  );
  return table([['TABLE', 'TYPE', 'KEY', 'ROWS', 'EXTRA'], ...rows]);
}

function table(given: readonly (readonly string[])[]): string[] {
  const rows = given.map((row) => row.map(printable));
  const widths = (rows[0] ?? []).map((_, column) => Math.max(...rows.map((row) => row[column]?.length ?? 0)));
  return rows.map((row) =>
    row
      .map((cell, column) => cell.padEnd(widths[column] ?? 0))
      .join('  ')
      .trimEnd(),
  );
}
