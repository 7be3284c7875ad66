/**
 * Converts Zod issues into findings. The schema's `error` texts say what was expected, and the data supplies what was
 * found. Follow-up errors are dropped, such as a missing `run` when the file has `rnu`.
 */
import type * as z from 'zod';
import { describeFound, valueAt } from '@holdfast/base';
import { nearestName } from '@holdfast/base/text';
import type { ValidationFinding } from './finding.ts';
import { knownKeys } from '../schema/json-schema.ts';

type Issue = z.core.$ZodIssue;

/** What the conversion needs to know about a file format. */
export interface FileKind {
  /** Returns the keys that the map at `path` allows. */
  readonly knownKeys: (path: readonly string[]) => readonly string[];
  /** Whether the value at `path` must not be shown. */
  readonly mayBeSecret: (path: readonly string[]) => boolean;
}

const APP_FILE: FileKind = { knownKeys, mayBeSecret };

/** Returns the findings for the issues that a schema raised about `data`. */
export function schemaFindings(
  issues: readonly Issue[],
  data: unknown,
  kind = APP_FILE,
): ValidationFinding[] {
  const findings = issues.flatMap((issue) => explain(issue, data, kind));
  const unknown = findings.filter((finding) => finding.part === 'key');
  return findings.filter((finding) => !unknown.some((cause) => follows(finding, cause)));
}

function explain(issue: Issue, data: unknown, kind: FileKind): ValidationFinding[] {
  const path = issue.path.map(String);
  const found = valueAt(data, ...path);
  if (issue.code === 'unrecognized_keys') return issue.keys.map((key) => unknownKey(path, key, kind));
  if (issue.code === 'invalid_key') return [wrongKey(path, issue.issues[0]?.message ?? issue.message)];
  if (issue.code === 'invalid_value') {
    return [wrongChoice({ path, expected: issue.message, choices: issue.values.map(String), found }, kind)];
  }
  return [wrongValue(path, issue.message, { found, isHidden: kind.mayBeSecret(path) })];
}

function unknownKey(parent: readonly string[], key: string, kind: FileKind): ValidationFinding {
  const path = [...parent, key];
  const names = kind.knownKeys(parent);
  const expected = `one of ${names.join(', ')}`;
  const nearest = nearestName(key, names);
  const hint = nearest === undefined ? `expected ${expected}` : `did you mean "${nearest}"?`;
  const message = `unknown key; ${hint}`;
  return { path, part: 'key', message, expected, ...(nearest === undefined ? {} : { nearest }) };
}

function wrongKey(path: readonly string[], expected: string): ValidationFinding {
  return { path, part: 'key', message: `this name cannot be used; expected ${expected}`, expected };
}

interface WrongChoice {
  readonly path: readonly string[];
  readonly expected: string;
  readonly choices: readonly string[];
  readonly found: unknown;
}

function wrongChoice({ path, expected, choices, found }: WrongChoice, kind: FileKind): ValidationFinding {
  if (path.join('.') === 'ledger.store' && found === 'jetstream') {
    const message = '`jetstream` is not built yet: use `database`';
    return { path, part: 'value', message, expected, nearest: 'database' };
  }
  const nearest = typeof found === 'string' ? nearestName(found, choices) : undefined;
  if (nearest === undefined) return wrongValue(path, expected, { found, isHidden: kind.mayBeSecret(path) });
  const message = `expected ${expected}, found ${describeFound(found, false)}; did you mean "${nearest}"?`;
  return { path, part: 'value', message, expected, nearest };
}

interface Found {
  readonly found: unknown;
  readonly isHidden: boolean;
}

function wrongValue(path: readonly string[], expected: string, what: Found): ValidationFinding {
  return { path, part: 'value', message: wrongValueMessage(path, expected, what), expected };
}

function wrongValueMessage(path: readonly string[], expected: string, { found, isHidden }: Found): string {
  if (found === null && path.length === 0) return `the file is empty; expected ${expected}`;
  if (found === undefined) return `missing; expected ${expected}`;
  return `expected ${expected}; found ${describeFound(found, isHidden)}`;
}

/** Environment values, files, the database URL, and smoke test headers and bodies are never shown. */
function mayBeSecret(path: readonly string[]): boolean {
  const [top, second, third] = path;
  if (top === 'smoke') return third === 'headers' || third === 'body';
  return (
    (top === 'services' && (third === 'env' || third === 'files')) || (top === 'database' && second === 'url')
  );
}

/** Whether `finding` would go away if the wrong key `cause` were corrected. */
function follows(finding: ValidationFinding, cause: ValidationFinding): boolean {
  if (finding.part === 'key') return false;
  const parent = cause.path.slice(0, -1);
  const lacksWhatWasMeant = cause.nearest !== undefined && samePath(finding.path, [...parent, cause.nearest]);
  return samePath(finding.path, parent) || (lacksWhatWasMeant && finding.message.startsWith('missing'));
}

function samePath(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((key, index) => key === b[index]);
}
