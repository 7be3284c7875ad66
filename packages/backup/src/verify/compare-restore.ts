/** Compares a restored server with the digest of the live database at the same position. */
import { OperationError } from '@holdfast/base';
import { printable } from '@holdfast/base/text';
import { listDatabases, type ServerSession } from '@holdfast/mariadb';
import {
  allObjects,
  allTables,
  hasSnapshot,
  isOmitted,
  portableDefinition,
  type DigestLine,
  type OmittedTable,
} from '@holdfast/mariadb-ha/backup';
import {
  checksumOf,
  COMPARING_SESSION,
  describeRange,
  describeTable,
  differingObjects,
  isSameChecksum,
  type ComparedTable,
  type KeyRange,
  type ListedTable,
} from '@holdfast/mariadb/compare';
import { qualifiedName } from '@holdfast/mariadb/sql';
import type { Work } from '../restore/work.ts';
import type { Finding } from './judge-findings.ts';

export interface Comparison {
  readonly rows: number;
  /** At most one for each object. */
  readonly findings: readonly Finding[];
  readonly omitted: readonly OmittedTable[];
}

type Line<Kind extends DigestLine['kind']> = Extract<DigestLine, { kind: Kind }>;

/** This many differing ranges of a table are named. */
const MOST_RANGES = 5;

/** @param only the one schema to compare. The default is all of the application's databases. */
export async function compareRestore(
  session: ServerSession,
  lines: AsyncIterable<DigestLine> | Iterable<DigestLine>,
  work: Work,
  only?: string,
): Promise<Comparison> {
  await session.run(COMPARING_SESSION);
  const databases =
    only === undefined ? await listDatabases(session, work.installation.settings.database) : [only];
  const comparer = new Comparer(session, work, databases);
  for await (const line of lines) {
    work.signal.throwIfAborted();
    if (line.kind === 'start') await comparer.start(line);
    else if (line.kind === 'table') await comparer.table(line);
    else if (line.kind === 'range') await comparer.range(line);
    else if (line.kind === 'changed') comparer.changed(line);
  }
  return { rows: comparer.rows, findings: [...comparer.findings.values()], omitted: comparer.omitted };
}

class Comparer {
  rows = 0;
  omitted: readonly OmittedTable[] = [];
  readonly findings = new Map<string, Finding>();
  readonly #session: ServerSession;
  readonly #work: Work;
  /** Those of the restore. The tables of the first one are named without it. */
  readonly #databases: readonly string[];
  #restored = new Map<string, ListedTable>();
  /** The table whose ranges come next, unless its definition differs, and the ranges in which it has differed. */
  #current: ComparedTable | undefined;
  #differing: KeyRange[] = [];
  #isInDifference = false;

  constructor(session: ServerSession, work: Work, databases: readonly string[]) {
    this.#session = session;
    this.#work = work;
    this.#databases = databases;
  }

  #objectOf({
    kind,
    schema,
    name,
  }: Pick<ListedTable, 'kind' | 'name'> & { schema?: string | undefined }): string {
    const prefix = schema === undefined || schema === this.#databases[0] ? '' : `${schema}.`;
    return `${kind === 'sequence' ? 'sequence' : 'table'} ${prefix}${name}`;
  }

  async start({ tables, objects, omitted }: Line<'start'>): Promise<void> {
    const restored = await allTables(this.#session, this.#databases);
    this.#restored = new Map(restored.map((table) => [qualifiedName(table), table]));
    this.omitted = omitted;
    const named = (list: readonly ListedTable[]): [string, string][] =>
      list
        .filter((table) => !isOmitted(table, omitted, this.#databases[0] ?? ''))
        .map((table) => [this.#objectOf(table), '']);
    const live = new Map([...objects, ...named(tables)]);
    const own = new Map([...(await allObjects(this.#session, this.#databases)), ...named(restored)]);
    for (const object of differingObjects(live, own)) {
      const detail = own.has(object)
        ? live.has(object)
          ? 'has another definition'
          : 'is only in the restore'
        : 'is missing from the restore';
      this.findings.set(object, { kind: 'definition', object, detail });
    }
  }

  async table({ table, definition }: Line<'table'>): Promise<void> {
    const object = this.#objectOf(table);
    const own = this.#restored.get(qualifiedName(table));
    this.#current = undefined;
    this.#differing = [];
    this.#isInDifference = false;
    if (own === undefined || this.findings.has(object)) return;
    this.#work.progress(`comparing the table ${printable(table.name)}`);
    if ((await portableDefinition(this.#session, own)) === definition)
      this.#current = await describeTable(this.#session, own);
    else this.findings.set(object, { kind: 'definition', object, detail: 'has another definition' });
  }

  async range({ range, ...live }: Line<'range'>): Promise<void> {
    const table = this.#current;
    if (table === undefined || this.#differing.length > MOST_RANGES) return;
    this.rows += live.rows;
    // A live table whose key was changed meanwhile has ranges that do not fit.
    const own = await checksumOf(this.#session, table, range).catch((error: unknown) => {
      if (!(error instanceof OperationError)) throw error;
    });
    const joins = this.#isInDifference;
    this.#isInDifference = own === undefined || !isSameChecksum(own, live);
    if (!this.#isInDifference) return;
    this.#differing.push(joins ? { after: this.#differing.pop()?.after, until: range.until } : range);
    const ranges = this.#differing.map((one, index) =>
      index < MOST_RANGES ? describeRange(table.key, one) : 'and more',
    );
    const object = this.#objectOf(table);
    const isSequence = table.kind === 'sequence';
    this.findings.set(object, {
      kind: isSequence ? 'sequence' : hasSnapshot(table) ? 'rows' : 'unlocked rows',
      object,
      table: table.name,
      database: table.schema,
      detail: isSequence ? 'has another next value' : `has other rows: ${ranges.join('; ')}`,
    });
  }

  changed({ name, schema }: Line<'changed'>): void {
    const object = this.#objectOf({ kind: 'table', name, schema });
    this.findings.set(object, { kind: 'changed', object, detail: 'was replaced' });
  }
}
