/** Measures the capacity of a running application on either platform, and saves the report. */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { onPlatform, type Target } from '@holdfast/client';
import type { LoadTestOptions } from '../load/preconditions.ts';
import type { Scenario } from '../load/scenario/scenario.ts';
import { measureCapacity, type StageProgress } from './measure-capacity.ts';
import type { CapacityPlatform, Measure } from './measure.ts';
import { htmlReport } from './report/html-report.ts';
import { rawHistograms } from './report/json-report.ts';
import type { ReportInput } from './report/text-report.ts';
import { subjectOf } from './report/sentence.ts';

export interface CapacityRequest extends LoadTestOptions {
  /** The approximate duration, in ms. */
  readonly duration: number;
  readonly onStage: (stage: StageProgress, goal: Scenario['target']) => void;
  /** Called even if removing the virtual users fails afterwards, because the measurement is still valid. */
  readonly onReport: (report: ReportInput, files: ReportFiles) => void;
}

export interface ReportFiles {
  readonly report: string;
  readonly histograms: string;
}

export async function runCapacity(target: Target, request: CapacityRequest): Promise<void> {
  let report: ReportInput | undefined;
  const measure: Measure = async (control, { app, scenario }) => {
    const measured = await measureCapacity({
      ...control,
      scenario,
      duration: request.duration,
      now: () => performance.now(),
      progress: (stage) => request.onStage(stage, scenario.target),
    });
    report = { measured, scenario, subject: subjectOf(app.database, measured.tried) };
  };
  const platform = await onPlatform(target, {
    machine: () => import('./machine/measure.ts'),
    cluster: (): Promise<CapacityPlatform> => import('./kubernetes/measure.ts'),
  });
  try {
    await platform.withMeasurement(target, request, measure);
  } finally {
    if (report !== undefined)
      request.onReport(report, await save(report, await platform.reportFolder(target)));
  }
}

/** Each run gets its own folder, so that runs can be compared. */
async function save(report: ReportInput, folder: string): Promise<ReportFiles> {
  const time = new Date().toISOString().slice(0, 19).replaceAll(':', '-');
  const run = join(folder, time);
  await mkdir(run, { recursive: true });
  const files = { report: join(run, 'report.html'), histograms: join(run, 'histograms.json') };
  await writeFile(files.report, htmlReport(report));
  await writeFile(files.histograms, JSON.stringify(rawHistograms(report.measured), undefined, 2));
  return files;
}
