/** Writes the transactions of a route as a relay log. A replica's applier is several times as fast as `mariadb-binlog | mariadb`. */
import { createWriteStream } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { timeText } from '../../base/format.ts';
import { isHeartbeat, MAGIC, type Transaction } from '../../database/backup/binlog-events.ts';
import type { Archive } from '../archive/archive.ts';
import type { Leg } from '../archive/history.ts';
import { chainOf, eventsOf, type LogEvent } from '../archive/read-log.ts';
import type { Work } from './work.ts';

export const RELAY_LOG = 'relay.000001';

export interface RelayLog {
  /** The last transaction in it. Undefined if there is nothing to replay. */
  readonly last: string | undefined;
  readonly bytes: number;
  /** The statements that create or change scheduled events. */
  readonly eventStatements: readonly string[];
}

/** A heartbeat has at most this many events. */
const HEARTBEAT_EVENTS = 8;

/** @throws DamagedArchive */
export async function writeRelayLog(
  archive: Archive,
  legs: readonly Leg[],
  data: string,
  work: Work,
): Promise<RelayLog> {
  const filter = new RelayFilter();
  const content = async function* (): AsyncGenerator<Buffer, void> {
    yield MAGIC;
    for (const leg of legs.filter(({ afterEntry, to }) => afterEntry < to.entry))
      for await (const open of chainOf(archive, [leg.afterEntry + 1, leg.to.entry], work.signal)) {
        work.progress(`reading the binary log, at ${timeText(archive.clock.shown(open.entry.time))}`);
        for await (const events of eventsOf(open))
          yield Buffer.concat(events.flatMap((event) => filter.pass(event, leg)));
      }
  };
  const file = createWriteStream(join(data, RELAY_LOG), { mode: 0o600 });
  await pipeline(content, file);
  await writeFile(join(data, 'relay.index'), `./${RELAY_LOG}\n`);
  return { last: filter.last, bytes: file.bytesWritten, eventStatements: filter.eventStatements };
}

/** Leaves out heartbeats, of which an idle day has 400,000. */
class RelayFilter {
  last: string | undefined;
  readonly eventStatements: string[] = [];
  #format: Buffer = Buffer.alloc(0);
  #held: Buffer[] = [];
  #large: Transaction | undefined;

  /** Returns the events to write. */
  pass({ event, transaction, isLast = false }: LogEvent, { afterSequence, to }: Leg): Buffer[] {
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
      this.eventStatements.push(...transaction.statements.filter((sql) => /\bEVENT\b/i.test(sql)));
    return events;
  }
}
