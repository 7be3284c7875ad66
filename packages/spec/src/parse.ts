/** Parses `holdfast.yaml` into an `App`. Pure: it reads no files, not even those that the text names. */
import { UserError } from '@holdfast/base';
import { formatPath } from './file-error.ts';
import { unsteadyTime } from './jobs/ticks.ts';
import type { App, ScheduledJob } from './model.ts';
import { parseFile, parseFiles, type NamedText, type Validated } from './parse-file.ts';
import { appFileSchema, type AppSpec } from './schema/app-schema.ts';
import { toApp } from './to-app.ts';
import { additionalDatabaseFindings } from './validation/additional-databases.ts';
import { crossFieldFindings } from './validation/cross-field.ts';
import { draftOf } from './validation/draft.ts';
import type { ValidationFinding } from './validation/finding.ts';
import { unknownService, type RuleFinding } from './validation/rule-findings.ts';
import { schemaFindings } from './validation/schema-findings.ts';
import { serviceFindings } from './validation/service-rules.ts';

/**
 * `fileName` is used only in messages.
 * @throws FileError with every problem, in the order of the file
 */
export function parseApp(text: string, fileName: string): App {
  return parseFile(text, fileName, validate).app;
}

/** A valid application, as a model and as it was written. */
export interface ParsedApp {
  readonly app: App;
  readonly spec: AppSpec;
}

/**
 * Parses `holdfast.yaml` with values files merged over it.
 * @param check finds further problems of an application that is valid otherwise
 * @throws FileError with every problem
 */
export function parseMergedApp(
  files: readonly NamedText[],
  check: (app: App) => ValidationFinding[] = () => [],
): ParsedApp {
  return parseFiles(files, (data) => {
    const { value, findings } = validate(data);
    return value === undefined ? { findings } : { value, findings: check(value.app) };
  });
}

/**
 * Validates raw data that does not come from a file, such as the spec of an App resource.
 * @throws UserError with one line per problem, such as `services.web.stop: expected ...`
 */
export function appFromData(data: unknown): App {
  const { value, findings } = validate(data);
  if (value !== undefined) return value.app;
  const lines = findings.map(({ path, message }) => `${formatPath(path)}: ${message}`);
  throw new UserError([...new Set(lines)].join('\n'));
}

function validate(data: unknown): Validated<ParsedApp> {
  const result = appFileSchema.safeParse(data);
  const findings = [
    ...(result.success ? [] : schemaFindings(result.error.issues, data)),
    ...crossFieldFindings(draftOf(data)),
  ];
  if (!result.success || findings.length > 0) return { findings };
  const app = toApp(result.data);
  // The schema has accepted the data.
  const spec = data as AppSpec;
  const ofModel = [
    ...serviceFindings(app, spec),
    ...jobFindings(app),
    ...additionalDatabaseFindings(app, spec),
  ];
  return ofModel.length === 0 ? { value: { app, spec }, findings } : { findings: ofModel };
}

/** The rules for `jobs` that span keys. They read the model, so they run only after the schema has passed. */
function jobFindings({ jobs = [], services }: App): RuleFinding[] {
  const names = services.map(({ name }) => name);
  return jobs.flatMap((job) => [
    ...(names.includes(job.service)
      ? []
      : [unknownService(['jobs', job.name, 'service'], job.service, names)]),
    ...checkDaylightSaving(job),
  ]);
}

/** Kubernetes would skip such a run in spring, and run it twice in autumn. */
function checkDaylightSaving(job: ScheduledJob): RuleFinding[] {
  const time = unsteadyTime(job);
  if (time === undefined) return [];
  const expected = 'another hour, or timeZone: UTC';
  const message = `daylight saving skips or repeats ${time} in ${job.timeZone}, so the job would not run exactly once; expected ${expected}`;
  return [{ path: ['jobs', job.name, 'schedule'], part: 'value', message, expected }];
}
