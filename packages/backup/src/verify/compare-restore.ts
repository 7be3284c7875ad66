/** Compares a restored server with the digest of the live database at the same position. */
import { OperationError } from '@holdfast/base';
import { printable } from '@holdfast/base/text';
import type { ServerSession } from '@holdfast/mariadb';
import {
  hasSnapshot,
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
  listTables,
  objectDefinitions,
  type ComparedTable,
  type KeyRange,
  type ListedTable,
} from '@holdfast/mariadb/compare';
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

export async function compareRestore(
  session: ServerSession,
  lines: AsyncIterable<DigestLine> | Iterable<DigestLine>,
  work: Work,
  database = work.installation.settings.database,
): Promise<Comparison> {
  await session.run(COMPARING_SESSION);
  const comparer = new Comparer(session, work);
  for await (const line of lines) {
    work.signal.throwIfAborted();
    if (line.kind === 'start') await comparer.start(line, database);
    else if (line.kind === 'table') await comparer.table(line);
    else if (line.kind === 'range') await comparer.range(line);
    else if (line.kind === 'changed') comparer.changed(line);
  }
  return { rows: comparer.rows, findings: [...comparer.findings.values()], omitted: comparer.omitted };
}

function objectOf({ kind, name }: ListedTable): string {
  return `${kind === 'sequence' ? 'sequence' : 'table'} ${name}`;
}

class Comparer {
  rows = 0;
  omitted: readonly OmittedTable[] = [];
  readonly findings = new Map<string, Finding>();
  readonly #session: ServerSession;
  readonly #work: Work;
  #restored = new Map<string, ListedTable>();
  /** The table whose ranges come next, unless its definition differs, and the ranges in which it has differed. */
  #current: ComparedTable | undefined;
  #differing: KeyRange[] = [];
  #isInDifference = false;

  constructor(session: ServerSession, work: Work) {
    this.#session = session;
    this.#work = work;
  }

  async start({ tables, objects, omitted }: Line<'start'>, database: string): Promise<void> {
    const restored = await listTables(this.#session, database);
    this.#restored = new Map(restored.map((table) => [table.name, table]));
    this.omitted = omitted;
    const named = (list: readonly ListedTable[]): [string, string][] =>
      list
        .filter(({ name }) => omitted.every(({ table }) => table !== name))
        .map((table) => [objectOf(table), '']);
    const live = new Map([...objects, ...named(tables)]);
    const own = new Map([...(await objectDefinitions(this.#session, database)), ...named(restored)]);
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
    const object = objectOf(table);
    const own = this.#restored.get(table.name);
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
    const object = objectOf(table);
    const isSequence = table.kind === 'sequence';
    this.findings.set(object, {
      kind: isSequence ? 'sequence' : hasSnapshot(table) ? 'rows' : 'unlocked rows',
      object,
      table: table.name,
      detail: isSequence ? 'has another next value' : `has other rows: ${ranges.join('; ')}`,
    });
  }

  changed({ name }: Line<'changed'>): void {
    const object = `table ${name}`;
    this.findings.set(object, { kind: 'changed', object, detail: 'was replaced' });
  }
}
