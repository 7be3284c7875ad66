/**
 * The text of a `holdfast.yaml` becomes an application, or all that is wrong with it. Pure: no file is
 * read, not even those that the text names.
 */
import { disagreements } from './agreement.ts';
import { UserError } from '../base/errors.ts';
import { formatPath } from './file-error.ts';
import type { App } from './model.ts';
import { parseFile, type Judged } from './parse-file.ts';
import { badReferences } from './references.ts';
import { schemaFindings } from './schema-findings.ts';
import { appFileSchema } from './schema.ts';
import { toApp } from './to-app.ts';

/**
 * The application that `text` describes. `fileName` is used in messages only.
 * Throws a `FileError` with every problem, in the order of the file.
 */
export function parseApp(text: string, fileName: string): App {
  return parseFile(text, fileName, judge);
}

/**
 * The application that plain data describes which is no text of a file, such as the spec of an App.
 * Throws a `UserError` with a line for each problem: `services.web.stop: expected ...`.
 */
export function appFromData(data: unknown): App {
  const { value, findings } = judge(data);
  if (value !== undefined && findings.length === 0) return value;
  const lines = findings.map(({ path, message }) => `${formatPath(path)}: ${message}`);
  throw new UserError([...new Set(lines)].join('\n'));
}

function judge(data: unknown): Judged<App> {
  const result = appFileSchema.safeParse(data);
  const findings = [
    ...(result.success ? [] : schemaFindings(result.error.issues, data)),
    ...disagreements(data),
    ...badReferences(data),
  ];
  return result.success && findings.length === 0 ? { value: toApp(result.data), findings } : { findings };
}
