/** `status`: the whole application at a glance, once or again and again. */
import { UserError } from '../base/errors.ts';
import { sleep } from '../base/sleep.ts';
import type { ShownStatus } from '../controller/control.ts';
import type { Watched } from './watched.ts';
import { NotRunning } from './control-client.ts';
import { LivePicture } from './live-picture.ts';
import { lastLines } from './log-reader.ts';
import { EXIT_FAILED, print, printJson } from './output.ts';
import { painter, renderStatus } from './render-status.ts';
import { schemaHint } from './schema-hint.ts';
import { clientOf, notRunning, placeOf, type Place } from './verb-context.ts';
import { type CommonOptions, type VerbContext } from './verb.ts';

export interface StatusOptions extends CommonOptions {
  readonly watch?: boolean;
}

/** The refresh interval of `--watch`, in ms. */
const WATCH_INTERVAL = 1_000;
/** This many lines of a failing instance's output are shown. */
const LAST_LINES = 5;

/** @returns 0 when everything is ready, 1 otherwise */
export async function status(options: StatusOptions, context: VerbContext): Promise<number> {
  const watched = await watchedBy(options, context);
  const showing = { watched, options, context };
  if (options.watch === true) return watch(showing);
  const found = await watched.look();
  await show(found, showing);
  return found.state === 'ready' ? 0 : EXIT_FAILED;
}

async function watchedBy(options: CommonOptions, context: VerbContext): Promise<Watched> {
  if (options.context === undefined) return onMachine(await placeOf(options, context));
  return (await import('./cluster-output.ts')).watchedOnCluster(options, context);
}

async function onMachine(place: Place): Promise<Watched> {
  const client = await clientOf(place);
  return {
    async look() {
      try {
        const found = await client.status('full');
        if (found !== undefined) return found;
      } catch (error) {
        throw error instanceof NotRunning ? await notRunning(place) : error;
      }
      throw new UserError('the application is just being started; try again in a moment');
    },
    async lastOutput(id, lines) {
      return (await lastLines(place.state.logs, id, lines)).map(({ text }) => text);
    },
  };
}

interface Showing {
  readonly watched: Watched;
  readonly options: StatusOptions;
  readonly context: VerbContext;
}

async function show(found: ShownStatus, showing: Showing): Promise<void> {
  const { options, context } = showing;
  if (options.json === true) printJson(context, found);
  else print(context, await pictureOf(found, showing));
}

async function watch(showing: Showing): Promise<number> {
  const { context, options, watched } = showing;
  const picture = context.stdout.isTTY && options.json !== true ? new LivePicture(context.stdout) : undefined;
  while (!context.interrupted.aborted) {
    const found = await watched.look();
    if (picture) picture.draw(await pictureOf(found, showing));
    else await show(found, showing);
    await sleep(WATCH_INTERVAL, context.interrupted);
  }
  return 0;
}

/** Formats the status, followed by the last output of everything that is failing. */
async function pictureOf(found: ShownStatus, { watched, options, context }: Showing): Promise<string> {
  const paint = painter(context.stdout);
  const failing = found.services
    .flatMap((service) => service.instances)
    .filter((instance) => (instance.failures > 0 || instance.failed) && instance.state !== 'ready')
    .map((instance) => instance.id);
  const broken = [
    ...(found.database.state === 'failed' ? ['database'] : []),
    // On a machine the status itself has the last line of a command.
    ...(found.migrations.state === 'running' && options.context !== undefined ? ['migrations'] : []),
    ...failing,
  ];
  const outputs = broken.map(async (id) => {
    const lines = await watched.lastOutput(id, LAST_LINES);
    return [`\nlast lines of ${id}`, ...lines.map((line) => paint('dim', `  ${line}`))].join('\n');
  });
  const hint = await schemaHint(found, (id, lines) => watched.lastOutput(id, lines));
  return [
    renderStatus(found, Date.now(), paint),
    ...(await Promise.all(outputs)),
    ...(hint === undefined ? [] : ['', paint('yellow', hint)]),
  ].join('\n');
}
