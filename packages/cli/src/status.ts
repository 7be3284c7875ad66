/** `holdfast status` shows the health of every component, once or continuously. */
import { EXIT_FAILED, sleep, withTargetFlags } from '@holdfast/base';
import { excerpt, printable } from '@holdfast/base/text';
import { backupWarnings, connect, targetFlags, type AppClient } from '@holdfast/client';
import { schemaHint } from './operations/schema-hint.ts';
import { problemsOf, type AppStatus } from '@holdfast/engine/status';
import { comparisonLines, isDiffering } from '@holdfast/mariadb-ha/status';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { failedCanaries, isMigrating, lockWaits, slowerStatements } from './display/database-causes.ts';
import { LiveDisplay } from './display/live-display.ts';
import { print, printJson } from './display/output.ts';
import { painter, renderStatus } from './display/render-status.ts';

export interface StatusOptions extends CommonOptions {
  readonly watch?: boolean;
}

/** The refresh interval of `--watch`, in ms. */
const WATCH_INTERVAL = 1_000;
/** This many lines of a failing instance's output are read. The database's error is at the end of a log of many runs. */
const LINES = { instance: 2_000, database: 5 } as const;

/** @returns 0 when everything is ready, no backup is failing, every process responds and no database server differs, 1 otherwise */
export async function status(options: StatusOptions, context: CommandContext): Promise<number> {
  const client = await connect(targetOf(options, context));
  const view = { client, options, context };
  if (options.watch === true) return watch(view);
  const found = await client.inspect();
  await show(found, view);
  const isHealthy = found.backup?.state !== 'failed' && !isDiffering(found.database.comparison);
  const hasOutage = problemsOf(found).some(
    ({ kind, effect }) => kind === 'hang' || kind === 'lock' || effect !== undefined,
  );
  return found.state === 'ready' && isHealthy && !hasOutage ? 0 : EXIT_FAILED;
}

interface StatusView {
  readonly client: AppClient;
  readonly options: StatusOptions;
  readonly context: CommandContext;
}

async function show(found: AppStatus, view: StatusView): Promise<void> {
  const { options, context } = view;
  if (options.json === true) printJson(context, found);
  else print(context, await formatStatus(found, view));
}

async function watch(view: StatusView): Promise<number> {
  const { context, options, client } = view;
  const display = context.stdout.isTTY && options.json !== true ? new LiveDisplay(context.stdout) : undefined;
  while (!context.interrupted.aborted) {
    const found = await client.inspect();
    if (display) display.draw(await formatStatus(found, view));
    else await show(found, view);
    await sleep(WATCH_INTERVAL, context.interrupted);
  }
  return 0;
}

/** Formats the status, followed by the last output of everything that is failing. */
async function formatStatus(found: AppStatus, { client, options, context }: StatusView): Promise<string> {
  const paint = painter(context.stdout);
  const failing = found.services
    .flatMap((service) => service.instances)
    .filter((instance) => (instance.failures > 0 || instance.failed) && instance.state !== 'ready')
    .map((instance) => instance.id);
  const broken = [
    ...(found.database.state === 'failed' ? ['database'] : []),
    // On a machine the status already includes the migration command's last line.
    ...(found.migrations.state === 'running' && client.hasMigrationJob ? ['migrations'] : []),
    ...failing,
  ];
  const outputs = broken.map(async (id) => {
    const all = await client.lastLines(id, id === 'database' ? LINES.database : LINES.instance);
    const lines = all.length === 0 ? [] : excerpt(all.join('\n')).split('\n');
    return [
      `\n${lines.length < all.length ? 'first and ' : ''}last lines of ${id}`,
      ...lines.map((line) => paint('dim', `  ${line}`)),
    ].join('\n');
  });
  const checks = found.services
    .flatMap((service) => service.instances)
    .filter(({ id, state }) => state === 'unready' || (state === 'starting' && !failing.includes(id)))
    .map(async ({ id }) => {
      const lines = (await client.healthOutput(id))?.trimEnd().split(/\r?\n/);
      if (lines === undefined) return [];
      return [
        `\nthe health check of ${id} says`,
        ...lines.map((line) => paint('dim', `  ${printable(line)}`)),
      ];
    });
  const hint = await schemaHint(found, (id, lines) => client.lastLines(id, lines));
  const target = targetOf(options, context);
  const mayWait = isMigrating(found) || ['preparing', 'failed'].includes(found.backup?.state ?? '');
  const waits = mayWait ? (await lockWaits(target)).map(({ text }) => text) : [];
  const slower = await Promise.all(failedCanaries(found).map((service) => slowerStatements(service, target)));
  const causes = [...new Set(waits), ...slower.flat()].join('\n') || undefined;
  return [
    withTargetFlags(renderStatus(found, Date.now(), paint), targetFlags(options)),
    ...(await Promise.all(outputs)),
    ...(await Promise.all(checks)).flat(),
    ...[causes, hint, comparisonNote(found, options), ...backupWarnings(found, options)].flatMap((text) =>
      text === undefined ? [] : ['', paint('yellow', text)],
    ),
  ].join('\n');
}

/** Servers that are equal need no mention. */
function comparisonNote({ database: { comparison } }: AppStatus, options: StatusOptions): string | undefined {
  if (comparison === undefined || comparison.state === 'equal') return undefined;
  return comparisonLines({ ...comparison, skipped: [] }, targetFlags(options)).join('\n');
}
