/** `capacity`: how many users an application can serve, and what keeps it from serving more. */
import { mkdir, mkdtemp, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { UserError } from '../../app/failure.ts';
import { loadApp, locateApp } from '../../app/load.ts';
import { serveLoad } from '../../load/load-process.ts';
import { measureCapacity, type Measured, type Progress } from '../../capacity/measure-capacity.ts';
import { htmlReport } from '../../capacity/report/html-report.ts';
import { jsonReport, rawHistograms } from '../../capacity/report/json-report.ts';
import { textReport, type ReportInput } from '../../capacity/report/text-report.ts';
import { grouped, subjectOf } from '../../capacity/report/words.ts';
import type { Scenario, Target } from '../../load/scenario/scenario.ts';
import { stateFolder } from '../../platform/machine/state-folder.ts';
import { requireForTests } from '../load/tested-application.ts';
import { playedApplication } from '../load/played-application.ts';
import { withLoad, type Doing } from './capacity-load.ts';
import type { Played } from './cluster-capacity.ts';
import { durationOf } from '../duration-option.ts';
import { print, printJson } from '../output.ts';
import type { CommonOptions, VerbContext } from '../verb.ts';

export interface CapacityOptions extends CommonOptions {
  /** A scenario file. */
  readonly scenario?: string;
  /** About how long it may take, such as `4m`. */
  readonly for: string;
  /** Also an installation that isn't marked as one to test. */
  readonly yes?: boolean;
  /** This process makes the load, for the one that has started it. */
  readonly load?: boolean;
}

/** Shorter stages than those of this time measure nothing; ms. */
const LEAST_DURATION = 5_000;

export async function capacity(options: CapacityOptions, context: VerbContext): Promise<number> {
  if (options.load === true) return serveLoad();
  const duration = durationOf('--for', options.for);
  if (duration < LEAST_DURATION) throw new UserError('--for is at least 5s; the answer is better with 4m');
  const measure = (doing: Doing, scenario: Scenario): Promise<Measured> =>
    measureCapacity({
      ...doing,
      scenario,
      duration,
      progress: (step) => tell(step, scenario.target, context),
    });
  const isHere = options.context === undefined;
  const { onCluster } = await import('./cluster-capacity.ts');
  const { app, measured, scenario } = await (isHere ? here : onCluster)(options, context, measure);
  const report = { measured, scenario, subject: subjectOf(app.database, measured.tried) };
  const files = await written(
    report,
    isHere ? await ownFolder(options, context) : await mkdtemp(join(tmpdir(), 'holdfast-capacity-')),
  );
  if (options.json === true) printJson(context, { ...jsonReport(report), files });
  else print(context, `\n${textReport(report)}\n\n${files.report}\n${files.histograms}`);
  return 0;
}

/** Measures the application that runs on this machine. */
async function here<Result>(
  options: CapacityOptions,
  context: VerbContext,
  measure: (doing: Doing, scenario: Scenario) => Promise<Result>,
): Promise<Played<Result>> {
  const { app, folder } = await loadApp(options.app, context.cwd);
  requireForTests(app, options.yes, 'the load is as much as it can bear');
  const { tested, scenario } = await playedApplication({ app, folder }, options, context);
  const measured = await withLoad({ ...context, scenario, tested }, (doing) => measure(doing, scenario));
  return { app, scenario, measured };
}

async function ownFolder({ app }: CapacityOptions, { cwd }: VerbContext): Promise<string> {
  return join(stateFolder((await locateApp(app, cwd)).folder).root, 'capacity');
}

function tell(step: Progress, { share }: Target, context: VerbContext): void {
  const { users, offered, latency, errors, isCutShort } = step.stage;
  const answers = isCutShort ? 'answers stay away' : `${share} % of answers within ${Math.round(latency)} ms`;
  const failed = errors === 0 ? '' : `, ${errors.toFixed(1)} % failed`;
  const mark = step.isMet ? '✔' : '✘';
  const rate = `${Math.round(offered)} requests/s`;
  print(context, `  ${mark} ${grouped(users).padStart(7)} users  ${rate}, ${answers}${failed}`, 'stderr');
}

/** Of each run, so that they can be compared. */
async function written(
  report: ReportInput & { readonly measured: Measured },
  folder: string,
): Promise<{ report: string; histograms: string }> {
  const time = new Date().toISOString().slice(0, 19).replaceAll(':', '-');
  const place = join(folder, time);
  await mkdir(place, { recursive: true });
  const files = { report: join(place, 'report.html'), histograms: join(place, 'histograms.json') };
  await writeFile(files.report, htmlReport(report));
  await writeFile(files.histograms, JSON.stringify(rawHistograms(report.measured), undefined, 2));
  return files;
}
