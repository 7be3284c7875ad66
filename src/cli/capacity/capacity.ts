/** `holdfast capacity` measures how many users an application can serve, and names the bottleneck. */
import { mkdir, mkdtemp, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { UserError } from '../../base/errors.ts';
import { loadApp, locateApp } from '../../app/load.ts';
import { serveLoad } from '../../load/load-process.ts';
import { measureCapacity, type Progress } from '../../capacity/measure-capacity.ts';
import { htmlReport } from '../../capacity/report/html-report.ts';
import { jsonReport, rawHistograms } from '../../capacity/report/json-report.ts';
import { textReport, type ReportInput } from '../../capacity/report/text-report.ts';
import { grouped, inPercent, subjectOf } from '../../capacity/report/words.ts';
import type { Target } from '../../load/scenario/scenario.ts';
import { stateFolder } from '../../platform/machine/state-folder.ts';
import { requireForTests } from '../load/tested-application.ts';
import { playedApplication, type ScenarioOptions } from '../load/played-application.ts';
import { withLoad, type Measure } from './capacity-load.ts';
import { durationOf } from '../duration-option.ts';
import { print, printJson } from '../output.ts';
import type { VerbContext } from '../verb.ts';

export interface CapacityOptions extends ScenarioOptions {
  /** The approximate duration, such as `4m`. */
  readonly for: string;
  /** Also run on an installation without `testing: true`. */
  readonly yes?: boolean;
  /** This process is a load generator for its parent process. */
  readonly load?: boolean;
}

/** Below this total duration the stages are too short to measure anything, in ms. */
const LEAST_DURATION = 5_000;

export async function capacity(options: CapacityOptions, context: VerbContext): Promise<number> {
  if (options.load === true) return serveLoad();
  const duration = durationOf('--for', options.for);
  if (duration < LEAST_DURATION) throw new UserError('--for is at least 5s; the answer is better with 4m');
  let report: ReportInput | undefined;
  const measure: Measure = async (doing, { app, scenario }) => {
    const measured = await measureCapacity({
      ...doing,
      scenario,
      duration,
      now: () => performance.now(),
      progress: (step) => tell(step, scenario.target, context),
    });
    report = { measured, scenario, subject: subjectOf(app.database, measured.tried) };
  };
  const place = options.context === undefined ? here : (await import('./cluster-capacity.ts')).onCluster;
  try {
    await place(options, context, measure);
  } finally {
    // The measurement is valid even if removing the users has failed.
    if (report !== undefined) await answer(report, options, context);
  }
  return 0;
}

/** Measures the application that runs on this machine. */
async function here(options: CapacityOptions, context: VerbContext, measure: Measure): Promise<void> {
  const { app, folder } = await loadApp(options.app, context.cwd);
  requireForTests(app, options.yes, 'the load is as much as it can bear');
  const { tested, scenario } = await playedApplication({ app, folder }, options, context);
  await withLoad({ ...context, scenario, tested }, (doing) => measure(doing, { app, scenario }));
}

async function answer(report: ReportInput, options: CapacityOptions, context: VerbContext): Promise<void> {
  const folder =
    options.context === undefined
      ? ownFolder(options, context)
      : mkdtemp(join(tmpdir(), 'holdfast-capacity-'));
  const files = await written(report, await folder);
  if (options.json === true) printJson(context, { ...jsonReport(report), files });
  else print(context, `\n${textReport(report)}\n\n${files.report}\n${files.histograms}`);
}

async function ownFolder({ app }: CapacityOptions, { cwd }: VerbContext): Promise<string> {
  return join(stateFolder((await locateApp(app, cwd)).folder).root, 'capacity');
}

function tell(step: Progress, { share }: Target, context: VerbContext): void {
  const { users, offered, latency, errors, isCutShort } = step.stage;
  const answers = isCutShort ? 'answers stay away' : `${share} % of answers within ${Math.round(latency)} ms`;
  const failed = errors === 0 ? '' : `, ${inPercent(errors)} failed`;
  const mark = step.isMet ? '✔' : '✘';
  const rate = `${Math.round(offered)} requests/s`;
  print(context, `  ${mark} ${grouped(users).padStart(7)} users  ${rate}, ${answers}${failed}`, 'stderr');
}

/** Each run gets its own folder, so that runs can be compared. */
async function written(report: ReportInput, folder: string): Promise<{ report: string; histograms: string }> {
  const time = new Date().toISOString().slice(0, 19).replaceAll(':', '-');
  const place = join(folder, time);
  await mkdir(place, { recursive: true });
  const files = { report: join(place, 'report.html'), histograms: join(place, 'histograms.json') };
  await writeFile(files.report, htmlReport(report));
  await writeFile(files.histograms, JSON.stringify(rawHistograms(report.measured), undefined, 2));
  return files;
}
