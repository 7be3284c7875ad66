/** Writes the transactions of a route as relay logs. A replica's applier is several times as fast as `mariadb-binlog | mariadb`. */
import { createWriteStream } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { timeText } from '@holdfast/base/text';
import {
  haveSettingsChanged,
  isHeartbeat,
  BINLOG_MAGIC,
  sequenceOf,
  type LogEvent,
  type Transaction,
} from '@holdfast/mariadb-ha/backup';
import type { DatabaseSettings } from '@holdfast/mariadb/options';
import type { Archive, Entry } from '../archive/archive.ts';
import { dependentStatement, type DependentStatement } from '../archive/dependent-statements.ts';
import type { Base } from '../archive/format.ts';
import type { Leg, Route } from '../archive/history.ts';
import { chainOf, eventsOf, type OpenEntry } from '../archive/read-log.ts';
import type { LoggedStatement } from './event-status.ts';
import type { Work } from './work.ts';

/** The transactions that were written under the same settings. */
export interface RelayLog {
  readonly path: string;
  readonly settings: DatabaseSettings;
  /** The last transaction in it. Undefined if there is nothing to replay. */
  readonly last: string | undefined;
  readonly bytes: number;
  /** The statements that create or change scheduled events. */
  readonly eventStatements: readonly LoggedStatement[];
  readonly dependent: readonly DependentStatement[];
  /** The statements that may have given a table another name. */
  readonly renames: readonly string[];
}

/** A heartbeat has at most this many events. */
const HEARTBEAT_EVENTS = 8;

/**
 * Returns at least one log, and a further one for each change of the settings.
 * @throws DamagedArchive
 */
export async function writeRelayLogs(
  archive: Archive,
  { base, legs }: Route,
  data: string,
  work: Work,
): Promise<RelayLog[]> {
  const entries = entriesOfLegs(archive, legs, work);
  const logs: RelayLog[] = [];
  try {
    let next = (await entries.next()).value;
    for (;;) {
      // An archive of an earlier release has no settings, so those of the file stand in.
      const settings = next?.open.entry.settings ?? base.settings ?? work.installation.settings.shaping ?? {};
      const filter = new RelayFilter(base);
      const path = join(data, `relay-part.${logs.length}`);
      const content = async function* (): AsyncGenerator<Buffer, void> {
        yield BINLOG_MAGIC;
        // A site that is promoted again may continue with lower numbers, and a replay would take those for applied.
        const goesOn = ({ position }: Entry): boolean =>
          sequenceOf(position.gtid) >= sequenceOf(filter.last ?? '');
        while (
          next !== undefined &&
          !haveSettingsChanged(settings, next.open.entry.settings) &&
          goesOn(next.open.entry)
        ) {
          yield* filter.passEntry(next.open, next.leg);
          next = (await entries.next()).value;
        }
      };
      const file = createWriteStream(path, { mode: 0o600 });
      await pipeline(content, file);
      const { last, eventStatements, dependent, renames } = filter;
      logs.push({ path, settings, last, bytes: file.bytesWritten, eventStatements, dependent, renames });
      if (next === undefined) return logs;
    }
  } finally {
    await entries.return(undefined);
  }
}

async function* entriesOfLegs(
  archive: Archive,
  legs: readonly Leg[],
  { progress, signal }: Work,
): AsyncGenerator<{ readonly open: OpenEntry; readonly leg: Leg }, undefined> {
  for (const leg of legs.filter(({ afterEntry, to }) => afterEntry < to.entry))
    for await (const open of chainOf(archive, [leg.afterEntry + 1, leg.to.entry], signal)) {
      progress(`reading the binary log, at ${timeText(archive.clock.shown(open.entry.time))}`);
      // An entry without transactions may still name the settings from before the base backup.
      if (open.entry.log !== undefined) yield { open, leg };
    }
}

/** Leaves out heartbeats, of which an idle day has 400,000. */
export class RelayFilter {
  last: string | undefined;
  readonly eventStatements: LoggedStatement[] = [];
  readonly dependent: DependentStatement[] = [];
  readonly renames: string[] = [];
  readonly #omitted: Base['omitted'];
  #format: Buffer = Buffer.alloc(0);
  #held: Buffer[] = [];
  #large: Transaction | undefined;

  constructor({ omitted }: Pick<Base, 'omitted'>) {
    this.#omitted = omitted;
  }

  /** Yields the bytes to write. */
  async *passEntry(open: OpenEntry, leg: Leg): AsyncGenerator<Buffer, void> {
    for await (const events of eventsOf(open))
      yield Buffer.concat(events.flatMap((event) => this.#pass(event, leg)));
  }

  #pass({ event, transaction, isLast = false }: LogEvent, { afterSequence, to }: Leg): Buffer[] {
    if (transaction === undefined) return this.#newFormat(event);
    if (transaction.sequence <= afterSequence || transaction.sequence > to.sequence) return [];
    if (this.#held.push(event) > HEARTBEAT_EVENTS) this.#large = transaction;
    if (isLast) return this.#finish(transaction);
    return this.#large === transaction ? this.#held.splice(0) : [];
  }

  #newFormat(event: Buffer): Buffer[] {
    if (event.equals(this.#format)) return [];
    this.#format = Buffer.from(event);
    return [event];
  }

  #finish(transaction: Transaction): Buffer[] {
    const events = this.#held.splice(0);
    if (this.#large !== transaction && isHeartbeat(transaction)) return [];
    this.last = transaction.gtid;
    if (transaction.hasQuery)
      this.eventStatements.push(
        ...transaction.statements
          .filter((sql) => /\bEVENT\b/i.test(sql))
          .map((sql) => ({ sql, database: transaction.database })),
      );
    const dependent = dependentStatement(transaction, this.#omitted);
    if (dependent !== undefined) this.dependent.push(dependent);
    const { schemaChange = '' } = transaction;
    if (/\b(?:RENAME|EXCHANGE|CONVERT PARTITION)\b/i.test(schemaChange)) this.renames.push(schemaChange);
    return events;
  }
}
