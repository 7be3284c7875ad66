/**
 * Which tables are unsafe on a database with several servers, and the statement that fixes each. Lint, the migrator, the check
 * before a topology change and the agents all decide by this module. Pure.
 */
import type { SeveralServers } from '../several-servers.ts';
import { qualifiedName, quotedName } from '../sql/quote.ts';

export interface TableFacts {
  readonly name: string;
  /** Set for a table outside the main database, where a message has to say so. */
  readonly database?: string;
  /** The engine as the server spells it, such as `InnoDB` or `MEMORY`. */
  readonly engine: string;
  /** It has a primary key, or a unique key of NOT NULL columns that the server uses as one. */
  readonly hasKey: boolean;
}

export interface TableProblem {
  readonly table: string;
  /** The lint rule, by which a migration can also allow it. */
  readonly rule: 'unsafe-engine' | 'no-primary-key';
  /**
   * A migration may not introduce this problem, and it blocks a change to the topology. An existing table only gets a
   * warning.
   */
  readonly isRefused: boolean;
  readonly message: string;
  /** The SQL statement that fixes it. */
  readonly fix: string;
}

const LOST_AT_FAILOVER = 'Galera does not replicate its rows, so a failover or switchover loses them';

/** The texts of errors 4165 and 1290, which name neither the table nor its engine. */
const REFUSED_ENGINE =
  /Galera replication not supported|running with the (?:ENFORCE_STORAGE_ENGINE|NO_ENGINE_SUBSTITUTION)/;
const ONLY_INNODB =
  'several servers accept only InnoDB tables: create the table with ENGINE=InnoDB, or first convert it with ALTER TABLE … ENGINE=InnoDB';

/** Returns advice if the output has an error with which a server refuses another engine. */
export function engineRefusal(output: string): string | undefined {
  return REFUSED_ENGINE.test(output) ? ONLY_INNODB : undefined;
}

export function tableProblems(
  { name, database, engine, hasKey }: TableFacts,
  topology: SeveralServers,
): TableProblem[] {
  const table = database === undefined ? quotedName(name) : qualifiedName({ schema: database, name });
  const problems: TableProblem[] = [];
  if (engine !== 'InnoDB')
    problems.push({
      table: name,
      rule: 'unsafe-engine',
      isRefused: true,
      message: `table ${table} uses the ${engine} engine: ${engineRisk(engine, topology)}`,
      fix: `ALTER TABLE ${table} ENGINE=InnoDB`,
    });
  if (!hasKey)
    problems.push({
      table: name,
      rule: 'no-primary-key',
      // On replication it only delays a failover, whereas Galera does not support such a table.
      isRefused: topology === 'galera',
      message:
        `table ${table} has no primary key: other servers may scan it for each changed row, ` +
        (topology === 'galera' ? 'and all writes wait for them' : 'which delays a failover'),
      fix: `ALTER TABLE ${table} ADD PRIMARY KEY (<columns that identify a row>)`,
    });
  return problems;
}

function engineRisk(engine: string, topology: SeveralServers): string {
  if (topology === 'galera') return LOST_AT_FAILOVER;
  return engine === 'MEMORY'
    ? 'a replica loses its rows at each restart'
    : 'it is not transactional, so a crash can leave the servers with different rows';
}

/**
 * Returns whether a table of this engine may have different rows on each server, which converting it does not repair.
 */
export function hasLocalRows(engine: string, topology: SeveralServers): boolean {
  return topology === 'galera' ? engine !== 'InnoDB' : engine === 'MEMORY';
}

export function describeProblem({ message, fix }: TableProblem): string {
  return `${message}. Fix: ${fix}`;
}

/** More would push everything else out of `status`. */
const MOST_WARNINGS = 10;

/**
 * Returns a member's warnings about its tables. Only the primary reports problems that are the same on every server.
 */
export function tableWarnings(
  tables: readonly TableFacts[],
  { topology, isPrimary }: { readonly topology: SeveralServers; readonly isPrimary: boolean },
): string[] {
  const found = tables.flatMap((table) =>
    tableProblems(table, topology).map((problem) => ({
      problem,
      isLocal: problem.rule === 'unsafe-engine' && hasLocalRows(table.engine, topology),
    })),
  );
  // A former Galera writer may be the only server that has the rows, or even the table.
  const warnings = found
    .filter(({ isLocal }) => isPrimary || (isLocal && topology === 'galera'))
    .toSorted((a, b) => Number(b.isLocal) - Number(a.isLocal))
    .map(({ problem, isLocal }) => describeProblem(problem) + (isLocal ? IN_A_FILE : ''));
  const more = warnings.length - MOST_WARNINGS;
  if (more <= 0) return warnings;
  return [...warnings.slice(0, MOST_WARNINGS), `and ${more} more; see: holdfast migrate check-tables`];
}

const IN_A_FILE = " (in a migration file, so that the primary's rows are then copied to the other servers)";

/** Returns whether a member's warning is one of `tableWarnings`. */
export function isTableWarning(warning: string): boolean {
  return /^(table `|and \d+ more; )/.test(warning);
}

/** Returns whether a member's warning says that it has rows which the next primary would lack. */
export function warnsOfLostRows(warning: string): boolean {
  return warning.includes(LOST_AT_FAILOVER);
}

/** Returns why these tables block a change to the topology, with one line per table, or undefined if they do not. */
export function changeRefusal(tables: readonly TableFacts[], topology: SeveralServers): string | undefined {
  const refused = tables.flatMap((table) => tableProblems(table, topology)).filter((one) => one.isRefused);
  if (refused.length === 0) return undefined;
  return [
    `the database can't change to ${topology} until these tables are fixed under its current topology:`,
    ...refused.map((problem) => `  ${describeProblem(problem)}`),
  ].join('\n');
}

/** Parses the output of SHOW CREATE TABLE, which has one line for each column and key. */
export function definedTable(name: string, definition: string): TableFacts {
  const lines = definition.split('\n');
  const [, engine = 'InnoDB'] = /^\) ENGINE=(\w+)/m.exec(definition) ?? [];
  const isNotNull = (column: string): boolean =>
    lines.some((line) => line.startsWith(`  ${column} `) && / NOT NULL\b/.test(line.replaceAll(TEXTS, '')));
  const hasKey = lines.some((line) => {
    if (line.startsWith('  PRIMARY KEY ')) return true;
    const [, columns, options = ''] = UNIQUE_KEY.exec(line) ?? [];
    // In InnoDB a hash-based unique key is only a constraint, and cannot be used to look up a row.
    if (columns === undefined || options.startsWith(' USING HASH')) return false;
    return (columns.match(NAMES) ?? []).every(isNotNull);
  });
  return { name, engine, hasKey };
}

const NAME = '`(?:[^`]|``)+`';
const NAMES = new RegExp(NAME, 'g');
const TEXTS = new RegExp(`${NAME}|'(?:[^'\\\\]|\\\\.)*'`, 'g');
/** Matches only keys of whole columns, because the server does not use a prefix key as the primary key. */
const UNIQUE_KEY = new RegExp(`^  UNIQUE KEY ${NAME} \\(((?:${NAME}(?: DESC)?,?)+)\\)(.*)`);
