/** Measures what a bucket's latency adds to reading and to deleting the log of a busy day. */
import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import {
  Archive,
  chainOf,
  entryName,
  mergeRange,
  openStore,
  RANGE_ENTRIES,
  rangeOf,
} from '@holdfast/backup/testing';
import { s3Mock } from '@holdfast/backup/testing/stores/s3-mock';
import type { Bench } from './bench.ts';

/** A day has an entry every 400 ms. The results of an hour's entries are scaled up to that. */
const DAY = 216_000;
const ENTRIES = Number(process.env['REPLAY_ENTRIES'] ?? DAY / 24);
const LOG = randomBytes(2_000);
const LATENCY_MS = 50;
const GOAL_SECONDS = 120;
const BATCH = 1_000;
const CREDENTIALS = { AWS_ACCESS_KEY_ID: 'bench', AWS_SECRET_ACCESS_KEY: 'unchecked' };

export const replay: Bench = {
  title: 'reading and deleting the log of a busy day, with 50 ms for each request',
  async run(progress) {
    let latency = 0;
    await using mock = await s3Mock('R2', async () => {
      if (latency > 0) await delay(latency);
    });
    const store = await openStore({ to: 's3://backups', endpoint: mock.endpoint }, CREDENTIALS);
    const archive = new Archive(store, { identities: [], recipients: [] });
    progress(`writing ${ENTRIES} entries`);
    await fill(archive);
    const timed = async (work: () => Promise<void>): Promise<Record<'peer' | 'value', number>> => {
      const peer = await secondsForADay(work);
      latency = LATENCY_MS;
      const value = await secondsForADay(work).finally(() => (latency = 0));
      return { peer, value };
    };
    const unmerged = await timed(() => read(archive));
    progress('merging them');
    for (let first = 1; first < ENTRIES; first += RANGE_ENTRIES)
      await mergeRange(archive, 'bench', rangeOf(first), new AbortController().signal);
    const merged = await timed(() => read(archive));
    // The entries of a day's last hour are not merged yet.
    const [peer = 0, value = 0] = (['peer', 'value'] as const).map(
      (key) => (23 * merged[key] + unmerged[key]) / 24,
    );
    latency = LATENCY_MS;
    const names = Array.from({ length: ENTRIES }, (_, index) => entryName(index + 1));
    const deleting = await secondsForADay(async () => {
      while (names.length > 0) await store.removeAll?.(names.splice(0, BATCH));
    });
    const about = `scaled from ${ENTRIES} entries of 2 kB; the peer is the same mock without a delay`;
    return [
      { name: 'replay.read', value, unit: 's', peer, goal: peer + GOAL_SECONDS, about },
      { name: 'replay.unmerged', ...unmerged, unit: 's', about: 'the same, if no entry were merged' },
      { name: 'replay.delete', value: deleting, unit: 's', about: 'in the batches of retention' },
    ];
  },
};

async function fill(archive: Archive): Promise<void> {
  const same = { writer: 'bench', segment: 1, position: { gtid: '', print: '' } };
  const log = { bytes: LOG.length, marks: [] };
  for (let number = 1, previous = ''; number <= ENTRIES; number += 1)
    previous = (await archive.append({ ...same, number, previous, time: number, log }, [LOG]))?.digest ?? '';
}

async function read(archive: Archive): Promise<void> {
  let bytes = 0;
  for await (const { log } of chainOf(archive, [1, ENTRIES], new AbortController().signal))
    for await (const { length } of log) bytes += length;
  if (bytes !== ENTRIES * LOG.length) throw new Error(`only ${bytes} bytes were read`);
}

async function secondsForADay(work: () => Promise<void>): Promise<number> {
  const start = performance.now();
  await work();
  return ((performance.now() - start) / 1_000) * (DAY / ENTRIES);
}
