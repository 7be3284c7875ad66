import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_LEASE, type Lease } from '../replication/lease.ts';
import { GaleraMember } from './galera-member.ts';
import type { GaleraMemberParts } from './member-parts.ts';

const UUID = '5f495ae7-fdd8-11f1-a93f-2602c6204174';
const SYNCED = {
  cluster_status: 'Primary',
  ready: 'ON',
  local_state_comment: 'Synced',
  cluster_state_uuid: UUID,
  last_committed: '17',
};
const ROWS = Object.entries(SYNCED).map(([name, Value]) => ({ Variable_name: `wsrep_${name}`, Value }));

test('a writer that had to wait until the cluster left the last one out keeps the clients that it has let in', async () => {
  const over = new AbortController();
  const lease: Lease = { ...NO_LEASE, primary: 'a', state: 'promoting', position: `${UUID}:17` };
  const answers: boolean[] = [];
  let now = 0;
  const run = async (...statements: string[]): Promise<void> => {
    // The cluster takes about as long for that as a look at the server holds.
    if (statements.some((sql) => sql.includes('wsrep_sync_wait'))) now += 990;
    if (!statements.some((sql) => sql.startsWith('FLUSH'))) return;
    answers.push(member.takesWrites);
    now += 50;
    answers.push(member.takesWrites);
    over.abort();
  };
  const done = async (): Promise<boolean> => true;
  const member = new GaleraMember({
    self: { id: 'a' },
    others: [],
    order: ['a'],
    keeper: { lease, follow: done, change: done, insist: done },
    server: {
      position: async () => ({ uuid: UUID, seqno: 17 }),
      hasHistory: done,
      run: done,
      process: { isRunning: true, connect: async () => ({ run, rows: async () => ROWS }) },
    },
    clock: () => now,
    log: () => undefined,
  } as unknown as GaleraMemberParts);
  await member.run(AbortSignal.any([over.signal, AbortSignal.timeout(30_000)]));
  assert.deepEqual(answers, [true, true]);
});
