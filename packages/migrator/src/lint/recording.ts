/**
 * A recording holds the statements that an application's running version sends, without any user data. It is a JSON
 * Lines file with two kinds of line:
 *
 *     {"statement": "SELECT name FROM members WHERE id = ?", "parameters": [{"type": "bigint", "value": 1}]}
 *     {"rows": "members", "columns": ["id", "name"], "values": [[1, "Anna"]]}
 *
 * The values are synthetic. The rows give the statements something to find. Empty lines are ignored.
 */

import * as z from 'zod';
import { parseJson, UserError } from '@holdfast/base';

/** The recording's file name in the migrations folder. */
export const recordingName = 'recording.jsonl';

const parameterTypes = [
  'int',
  'bigint',
  'decimal',
  'double',
  'varchar',
  'text',
  'json',
  'blob',
  'date',
  'datetime',
  'time',
  'unknown',
] as const;

const parameter = z.strictObject({
  type: z.enum(parameterTypes),
  /**
   * Times, and numbers too large or precise for JSON, are strings. A blob is hex, and a value of unknown type is null.
   */
  value: z.union([z.string(), z.number()]).nullable(),
});

const recordedStatement = z.strictObject({
  statement: z.string().min(1),
  parameters: z.array(parameter).default([]),
  /** A display name. The default is the statement's text. */
  name: z.string().min(1).optional(),
  /** The services or database accounts that were seen to send it. */
  seen: z.array(z.string().min(1)).optional(),
});

const recordedRows = z
  .strictObject({
    rows: z.string().min(1),
    columns: z.array(z.string()).min(1),
    values: z.array(z.array(z.union([z.string(), z.number()]).nullable())),
  })
  .refine(({ columns, values }) => values.every(({ length }) => length === columns.length), {
    error: 'a row must have as many values as there are columns',
  });

export type Parameter = z.infer<typeof parameter>;
export type RecordedStatement = z.infer<typeof recordedStatement>;
export type RecordedRows = z.infer<typeof recordedRows>;

export interface StatementRecording {
  readonly statements: readonly RecordedStatement[];
  /** The rows, in insertion order. */
  readonly rows: readonly RecordedRows[];
}

/**
 * Parses a recording. `file` is used in messages.
 * @throws UserError that lists every invalid line
 */
export function parseRecording(file: string, text: string): StatementRecording {
  const statements: RecordedStatement[] = [];
  const rows: RecordedRows[] = [];
  const problems: string[] = [];
  for (const [index, line] of text.split('\n').entries()) {
    if (line.trim() === '') continue;
    const parsed = parseLine(line);
    if (typeof parsed === 'string') problems.push(`  ${file}:${index + 1}: ${parsed}`);
    else if ('rows' in parsed) rows.push(parsed);
    else statements.push(parsed);
  }
  if (problems.length > 0) throw new UserError(`the recording can't be read:\n${problems.join('\n')}`);
  return { statements, rows };
}

/** Returns the line's content, or an error message. */
function parseLine(line: string): RecordedStatement | RecordedRows | string {
  const value = parseJson(line);
  if (value === undefined) return 'is not JSON';
  const isRows = typeof value === 'object' && value !== null && 'rows' in value;
  const result = isRows ? recordedRows.safeParse(value) : recordedStatement.safeParse(value);
  return result.success ? result.data : z.prettifyError(result.error).replaceAll('\n', ' ');
}

/** Serializes a recording: the statements in a stable order, and then the rows. */
export function recordingText({ statements, rows }: StatementRecording): string {
  const lines = statements.map(({ name, statement, parameters, seen }) =>
    JSON.stringify({ ...(name === undefined ? {} : { name }), statement, parameters, seen }),
  );
  return [...lines.toSorted(), ...rows.map((row) => JSON.stringify(row))].map((line) => `${line}\n`).join('');
}

/** Merges two recordings. Each statement appears once, with the senders from both. */
export function mergedRecordings(one: StatementRecording, other: StatementRecording): StatementRecording {
  const statements = new Map<string, RecordedStatement>();
  for (const recorded of [...one.statements, ...other.statements]) {
    const key = JSON.stringify([recorded.statement, recorded.parameters]);
    const { seen = [], ...known } = statements.get(key) ?? recorded;
    const all = [...new Set([...seen, ...(recorded.seen ?? [])])].toSorted();
    statements.set(key, all.length === 0 ? known : { ...known, seen: all });
  }
  return { statements: [...statements.values()], rows: [...one.rows, ...other.rows] };
}

const mostShown = 100;

export function nameOf({ name, statement }: RecordedStatement): string {
  if (name !== undefined) return name;
  const line = statement.replaceAll(/\s+/g, ' ').trim();
  return line.length <= mostShown ? line : `${line.slice(0, mostShown - 1)}…`;
}
