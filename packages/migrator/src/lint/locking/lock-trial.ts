/**
 * Runs a migration statement on the shadow with the least blocking algorithm, and reports which one that was. It tries
 * the cheapest first, using `alter_algorithm` and LOCK=NONE, and the server refuses what it cannot do before changing
 * anything. `alter-options.ts` covers the statements for which this does not work.
 */

import type { Connection } from 'mysql2/promise';
import { refusalNumber } from '@holdfast/mariadb';
import { quotedName } from '@holdfast/mariadb/sql';
import { alteredTable, altersTable, optimisesTable } from '../../sql/altered-table.ts';
import { reasonOf } from '../../connection/connect.ts';
import {
  asAlterTable,
  asksForLock,
  onlyDrops,
  ownOption,
  partitionWork,
  replaceOption,
  withoutLock,
} from './alter-options.ts';
import { readTableIds, rewrittenTables, type TableIdChange, type TableIds } from './table-ids.ts';

/** `copy` rewrites the table row by row. `rebuild` rewrites it inside the engine. `nocopy` at most builds an index. */
export type AlterAlgorithm = 'instant' | 'nocopy' | 'rebuild' | 'copy';

interface Way {
  /** Absent for a statement that changes no table's structure. */
  readonly algorithm?: AlterAlgorithm;
  /** The application cannot write to the table meanwhile. */
  readonly blocksWrites: boolean;
  /** Why the statement failed. It has changed nothing. */
  readonly error?: { readonly code: number; readonly message: string };
}

export interface AlterTrial extends Way {
  /** The names of the existing tables that were rewritten. */
  readonly rewritten: readonly string[];
  readonly tables: TableIdChange;
}

/** The algorithms to try, cheapest first. */
const ways = [
  { way: 'INSTANT', isOnline: true, algorithm: 'instant' },
  // A partition clause cannot be followed by LOCK.
  { way: 'INSTANT', isOnline: false, algorithm: 'instant' },
  { way: 'NOCOPY', isOnline: true, algorithm: 'nocopy' },
  { way: 'NOCOPY', isOnline: false, algorithm: 'nocopy' },
  { way: 'INPLACE', isOnline: true, algorithm: 'rebuild' },
  { way: 'INPLACE', isOnline: false, algorithm: 'rebuild' },
  { way: 'COPY', isOnline: true, algorithm: 'copy' },
] as const;

const partitionWays = {
  none: { algorithm: 'nocopy', blocksWrites: false },
  reads: { algorithm: 'nocopy', blocksWrites: true },
  copies: { algorithm: 'copy', blocksWrites: true },
} as const;

const algorithmNotSupported = 1845;
const lockNotSupported = 1846;
const syntaxError = 1064;

/** Runs the statement. It rejects only if the connection is lost. */
export async function tryStatement(connection: Connection, sql: string): Promise<AlterTrial> {
  const before = await readTableIds(connection);
  const keepsRows = altersTable(sql) || optimisesTable(sql);
  const { rewritten, after, ...way } = await tryWays(connection, sql, before);
  return { ...way, rewritten, tables: { before, after, keepsRows } };
}

type Tried = Way & { readonly rewritten: readonly string[]; readonly after: TableIds };

async function tryWays(connection: Connection, sql: string, before: TableIds): Promise<Tried> {
  const found = async (way: (isRewritten: boolean) => Way): Promise<Tried> => {
    const after = await readTableIds(connection);
    const rewritten = rewrittenTables(before, after);
    return { ...way(rewritten.length > 0), rewritten, after };
  };
  if (!altersTable(sql)) {
    const blocksWrites = optimisesTable(sql) && (await rebuildBlocks(connection, sql));
    const failed = await failure(connection, sql);
    return found((isRewritten) => ({
      ...(isRewritten && optimisesTable(sql) ? { algorithm: 'rebuild' } : {}),
      blocksWrites,
      ...failed,
    }));
  }
  const work = partitionWork(sql);
  const alter = asAlterTable(sql);
  for (const tried of work === undefined ? waysFor(sql) : []) {
    const { way, isOnline } = tried;
    const text = replaceOption(isOnline ? withoutLock(alter) : alter, 'ALGORITHM', way);
    const refused = await attempt(connection, { way, sql: text });
    if (refused === undefined) return found((isRewritten) => withOwnLock(alter, judge(isRewritten, tried)));
    if (![algorithmNotSupported, lockNotSupported, syntaxError].includes(refused)) break;
  }
  const failed = await failure(connection, sql);
  return found(() => ({ ...partitionWays[work ?? 'copies'], ...failed }));
}

/** A statement's own algorithm is an upper bound on what the server does, except that COPY is always obeyed. */
function waysFor(sql: string): readonly (typeof ways)[number][] {
  const own = ownOption(sql, 'ALGORITHM');
  if (own === 'COPY') return ways.filter(({ way }) => way === own);
  const last = ways.findLastIndex(({ way }) => way === own);
  return last === -1 ? ways : ways.slice(0, last + 1);
}

/** A statement that requests a lock gets it, even if the server could do without. */
function withOwnLock(sql: string, way: Way): Way {
  const isBrief = way.algorithm === 'instant' || (way.algorithm === 'nocopy' && onlyDrops(sql));
  if (isBrief) return { ...way, blocksWrites: false };
  return asksForLock(sql) ? { ...way, blocksWrites: true } : way;
}

/** OPTIMIZE TABLE accepts no LOCK. It blocks writes whenever a rebuild does, as with a FULLTEXT index. */
async function rebuildBlocks(connection: Connection, optimise: string): Promise<boolean> {
  const sql = `ALTER TABLE ${quotedName(alteredTable(optimise) ?? '')} FORCE, LOCK=NONE`;
  const refused = await attempt(connection, { way: 'INPLACE', sql });
  return refused === algorithmNotSupported || refused === lockNotSupported;
}

/** @returns the server's error number, or undefined on success */
async function attempt(
  connection: Connection,
  { way, sql }: { way: string; sql: string },
): Promise<number | undefined> {
  await connection.query(`SET SESSION alter_algorithm = '${way}'`);
  try {
    await connection.query(sql);
    return undefined;
  } catch (error) {
    return refusalNumber(error);
  } finally {
    await connection.query("SET SESSION alter_algorithm = 'DEFAULT'");
  }
}

async function failure(connection: Connection, sql: string): Promise<Pick<Way, 'error'>> {
  try {
    await connection.query(sql);
    return {};
  } catch (error) {
    return { error: { code: refusalNumber(error), message: reasonOf(error) } };
  }
}

/** The server may ignore the setting. A changed table id then shows that the table was rebuilt. */
function judge(
  isRewritten: boolean,
  { algorithm, isOnline }: { algorithm: AlterAlgorithm; isOnline: boolean },
): Way {
  if (isRewritten && (algorithm === 'instant' || algorithm === 'nocopy'))
    return { algorithm: isOnline ? 'rebuild' : 'copy', blocksWrites: !isOnline };
  return { algorithm, blocksWrites: !isOnline && algorithm !== 'instant' };
}
