/** Parses `holdfast.yaml` into an `App`. Pure: it reads no files, not even those that the text names. */
import { UserError } from '@holdfast/base';
import { formatPath } from './file-error.ts';
import { unsteadyTime } from './jobs/ticks.ts';
import type { App, ScheduledJob } from './model.ts';
import { parseFile, parseFiles, type NamedText, type Validated } from './parse-file.ts';
import { appFileSchema } from './schema/app-schema.ts';
import { toApp } from './to-app.ts';
import { crossFieldFindings, unknownService } from './validation/cross-field.ts';
import type { ValidationFinding } from './validation/finding.ts';
import { badReferences } from './validation/references.ts';
import { routingFindings } from './validation/routing-rules.ts';
import { schemaFindings } from './validation/schema-findings.ts';
import { serviceFindings } from './validation/service-rules.ts';

/**
 * `fileName` is used only in messages.
 * @throws FileError with every problem, in the order of the file
 */
export function parseApp(text: string, fileName: string): App {
  return parseFile(text, fileName, judge);
}

/** A valid application, and the data that its files add up to. */
export interface MergedApp {
  readonly app: App;
  readonly data: Readonly<Record<string, unknown>>;
}

/**
 * Parses `holdfast.yaml` with values files merged over it.
 * @param check finds further problems of an application that is valid otherwise
 * @throws FileError with every problem
 */
export function parseMergedApp(
  files: readonly NamedText[],
  check: (app: App) => ValidationFinding[] = () => [],
): MergedApp {
  return parseFiles(files, (data) => {
    const { value: app, findings } = judge(data);
    return app === undefined
      ? { findings }
      : { value: { app, data: data as MergedApp['data'] }, findings: check(app) };
  });
}

/**
 * Validates raw data that does not come from a file, such as the spec of an App resource.
 * @throws UserError with one line per problem, such as `services.web.stop: expected ...`
 */
export function appFromData(data: unknown): App {
  const { value, findings } = judge(data);
  if (value !== undefined && findings.length === 0) return value;
  const lines = findings.map(({ path, message }) => `${formatPath(path)}: ${message}`);
  throw new UserError([...new Set(lines)].join('\n'));
}

function judge(data: unknown): Validated<App> {
  const result = appFileSchema.safeParse(data);
  const findings = [
    ...(result.success ? [] : schemaFindings(result.error.issues, data)),
    ...crossFieldFindings(data),
    ...badReferences(data),
    ...routingFindings(data),
  ];
  if (!result.success || findings.length > 0) return { findings };
  const value = toApp(result.data);
  const ofModel = [...serviceFindings(value, data), ...jobFindings(value)];
  return ofModel.length === 0 ? { value, findings } : { findings: ofModel };
}

/** The rules for `jobs` that span keys. They read the model, so they run only after the schema has passed. */
function jobFindings({ jobs = [], services }: App): ValidationFinding[] {
  const names = services.map(({ name }) => name);
  return jobs.flatMap((job) => [
    ...(names.includes(job.service)
      ? []
      : [unknownService(['jobs', job.name, 'service'], job.service, names)]),
    ...checkDaylightSaving(job),
  ]);
}

/** Kubernetes would skip such a run in spring, and run it twice in autumn. */
function checkDaylightSaving(job: ScheduledJob): ValidationFinding[] {
  const time = unsteadyTime(job);
  if (time === undefined) return [];
  const expected = 'another hour, or timeZone: UTC';
  const message = `daylight saving skips or repeats ${time} in ${job.timeZone}, so the job would not run exactly once; expected ${expected}`;
  return [{ path: ['jobs', job.name, 'schedule'], part: 'value', message, expected }];
}
