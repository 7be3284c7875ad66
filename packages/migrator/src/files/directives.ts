/**
 * Parses Holdfast's directives, which are comments on their own lines. Pure. These go before the first statement and
 * apply to the whole file:
 *
 *     -- holdfast: contract
 *     -- holdfast: backfill members by id
 *     -- holdfast: backfill members by id, 5000 rows
 *
 * These go directly above a statement and apply to it:
 *
 *     -- holdfast: repeatable
 *     -- holdfast: allow copies-table the table has 200 rows
 *
 * An unknown directive is an error, because it was meant to change the behavior.
 */

import { tokenAt } from '@holdfast/mariadb/sql';
import { leadingWords } from '../sql/allowed-statement.ts';
import { chunkVariables, type Allowance, type Backfill, type MigrationPhase } from './migration-set.ts';
import type { SplitDirective, SplitProblem, SplitStatement } from '../sql/statements.ts';

export interface StatementDirectives {
  readonly repeatable: boolean;
  readonly allowances: readonly Allowance[];
}

export interface FileDirectives {
  readonly phase: MigrationPhase;
  readonly backfill?: Backfill;
  /** One entry for each statement. */
  readonly statements: readonly StatementDirectives[];
  readonly problems: readonly SplitProblem[];
}

type Directive =
  | { readonly kind: 'contract' }
  | { readonly kind: 'backfill'; readonly backfill: Backfill }
  | { readonly kind: 'repeatable' }
  | { readonly kind: 'allow'; readonly allowance: Allowance };

const defaultRows = 1_000;
const mostRows = 100_000;
const understood = 'contract, backfill TABLE by KEY, repeatable, allow RULE REASON';
const backfillPattern =
  /^(?<table>`[^`]+`|[\w$]+)\s+by\s+(?<key>`[^`]+`|[\w$]+)(?:\s*,\s*(?<rows>\d+)\s+rows)?$/i;
const allowPattern = /^(?<rule>[a-z][a-z0-9-]*)(?:\s+(?<reason>\S.*))?$/;

/** Assigns every directive to the file or to its statement. */
export function readDirectives(
  marks: readonly SplitDirective[],
  split: readonly SplitStatement[],
): FileDirectives {
  const problems: SplitProblem[] = [];
  const said = split.map(() => ({ repeatable: false, allowances: [] as Allowance[] }));
  const phases: Extract<Directive, { kind: 'contract' | 'backfill' }>[] = [];
  for (const mark of marks) {
    const meaning = misplaced(mark) ?? parseDirective(mark.text);
    const problem = typeof meaning === 'string' ? meaning : assign(meaning, mark, { said, phases });
    if (problem !== undefined) problems.push({ line: mark.line, message: problem });
  }
  const [phase = { kind: 'expand' as const }] = phases;
  if (phase.kind !== 'backfill') return { phase: phase.kind, statements: said, problems };
  problems.push(...chunkProblems(split));
  return { phase: phase.kind, backfill: phase.backfill, statements: said, problems };
}

function misplaced({ place, text }: SplitDirective): string | undefined {
  if (place === 'inside') return 'a Holdfast directive must be above a statement, not inside one';
  if (place === 'beside') return 'a Holdfast directive must be on its own line, above its statement';
  return text.startsWith('--') ? undefined : 'a Holdfast directive is written -- holdfast: …';
}

function parseDirective(text: string): Directive | string {
  const [, verb = '', rest = ''] = /^--\s*holdfast\s*:\s*(\S*)\s*(.*)$/i.exec(text.trim()) ?? [];
  switch (verb) {
    case 'contract':
    case 'repeatable':
      return rest === '' ? { kind: verb } : `"${verb}" takes no arguments: remove "${rest}"`;
    case 'backfill':
      return parseBackfill(rest);
    case 'allow':
      return parseAllowance(rest);
    default:
      return `there is no directive "${verb}": use one of ${understood}`;
  }
}

function parseBackfill(text: string): Directive | string {
  const { table, key, rows } = backfillPattern.exec(text)?.groups ?? {};
  if (table === undefined || key === undefined) {
    return 'a backfill names its table and a unique key: -- holdfast: backfill members by id, 1000 rows';
  }
  const chunk = rows === undefined ? defaultRows : Number(rows);
  if (chunk < 1 || chunk > mostRows) return `a chunk has 1 to ${mostRows} rows`;
  return { kind: 'backfill', backfill: { table: unquoted(table), key: unquoted(key), rows: chunk } };
}

function unquoted(name: string): string {
  return name.replaceAll('`', '');
}

function parseAllowance(text: string): Directive | string {
  const { rule, reason } = allowPattern.exec(text)?.groups ?? {};
  if (rule === undefined) return '"allow" needs a rule and a reason: -- holdfast: allow RULE REASON';
  if (reason === undefined) return `"allow ${rule}" needs a reason after it`;
  return { kind: 'allow', allowance: { rule, reason } };
}

interface Receivers {
  readonly said: { repeatable: boolean; readonly allowances: Allowance[] }[];
  readonly phases: Extract<Directive, { kind: 'contract' | 'backfill' }>[];
}

/**
 * Assigns one directive.
 * @returns an error message, if any
 */
function assign(mark: Directive, { after }: SplitDirective, { said, phases }: Receivers): string | undefined {
  if (mark.kind === 'contract' || mark.kind === 'backfill') {
    if (after > 0) return `"${mark.kind}" is for the whole file: write it above the first statement`;
    if (phases.length > 0) return 'a file has one phase: this is its second phase directive';
    phases.push(mark);
    return undefined;
  }
  const statement = said[after];
  if (!statement) return `"${mark.kind}" must be above a statement, but none follows`;
  if (mark.kind === 'repeatable') statement.repeatable = true;
  else statement.allowances.push(mark.allowance);
  return undefined;
}

/** A statement that is not limited to its chunk would run over all rows once per chunk. */
function chunkProblems(split: readonly SplitStatement[]): SplitProblem[] {
  return split
    .filter(({ sql }) => !isInChunks(sql))
    .map(({ line }) => ({
      line,
      message:
        'a backfill statement must change only the rows of one chunk: UPDATE, INSERT, REPLACE or DELETE … WHERE key BETWEEN @chunk_first AND @chunk_last',
    }));
}

function isInChunks(sql: string): boolean {
  const isChange = ['UPDATE', 'INSERT', 'REPLACE', 'DELETE'].includes(leadingWords(sql, 1)[0] ?? '');
  const used = userVariables(sql);
  return isChange && chunkVariables.every((name) => used.has(name));
}

/** Returns the names of the user variables, in upper case. */
function userVariables(sql: string): Set<string> {
  const found = new Set<string>();
  let before = '';
  for (let position = 0; position < sql.length;) {
    const { kind, end } = tokenAt(sql, position);
    const text = sql.slice(position, Math.min(end, position + longestVariable));
    if (kind === 'word' && before === '@') found.add(text.toUpperCase());
    before = text;
    position = end;
  }
  return found;
}

const longestVariable = 64;
