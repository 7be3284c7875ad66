/**
 * Interrupts a handoff under load at each step, by killing or pausing an instance, while the controller follows
 * docs/internals/session-handoff-protocol.md. Afterwards each slot must have one owner and every acknowledged write.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SLOTS } from '../src/protocol/slot.ts';
import { inSoak } from '@holdfast/testing/soak';
import { moved, TestCluster, type ServiceProcess } from './support/cluster.ts';
import { assertKept, Load, runTwice } from './support/load.ts';

const IDS = ['notes-1', 'notes-2', 'notes-3'];
const USERS = 24;

interface Stage {
  readonly cluster: TestCluster;
  readonly source: ServiceProcess;
  readonly target: ServiceProcess;
  /** The backup owner of the slots that move. */
  readonly second: ServiceProcess;
  /** Publishes the handoff's table to all instances except these. */
  readonly flip: (...not: readonly ServiceProcess[]) => Promise<void>;
}

/** The faults that strike after the source has exported its slots, and before the table is published. */
const CUTS: Readonly<Record<string, (stage: Stage) => Promise<void>>> = {
  'the source dies before the table is published': ({ cluster, source }) => cluster.crash(source),
  'the target dies before the table is published': ({ cluster, target }) => cluster.crash(target),
  'the backup owner dies before the table is published': ({ cluster, second }) => cluster.crash(second),
  'the controller dies before the table is published, and the next one calls it off': ({ cluster }) =>
    cluster.publish((_, row) => row),
  'the target dies before it is told the table': async ({ cluster, target, flip }) => {
    await flip(target);
    await cluster.crash(target);
  },
  'the source dies before it is told the table': async ({ cluster, source, flip }) => {
    await flip(source);
    await cluster.crash(source);
  },
  'the controller dies when only the target has been told the table': async ({
    cluster,
    source,
    second,
    flip,
  }) => {
    await flip(source, second);
    await cluster.tell();
  },
  'the source hangs while the table is published': async ({ cluster, source, flip }) => {
    source.child.kill('SIGSTOP');
    await flip(source);
    source.child.kill('SIGCONT');
    await cluster.tell();
  },
  'the target dies when it has the slots, and then the backup owner': async ({
    cluster,
    target,
    second,
    flip,
  }) => {
    await flip();
    await cluster.crash(target);
    await cluster.settled();
    await cluster.crash(second);
  },
};

function all<T>(found: T | undefined): T {
  if (found === undefined) throw new Error('it is not there');
  return found;
}

/** The short run covers faults before and during publication. The simulation also covers the others. */
const SHORT = [
  'the source dies before the table is published',
  'the controller dies when only the target has been told the table',
  'the source hangs while the table is published',
];

for (const [what, cut] of Object.entries(CUTS)) {
  if (!inSoak(true, SHORT.includes(what))) continue;
  test(`${what}: nothing is lost`, async () => {
    await using cluster = await TestCluster.start(IDS);
    await using load = new Load(cluster, USERS, 5);
    await load.more(100);
    const processes = [...cluster.processes];
    const source = all(processes[0]);
    const second = all(processes[1]);
    const target = all(processes[2]);
    const ofSecond = cluster
      .slotsOf(source)
      .filter((slot) => cluster.table.rows[slot]?.second === second.member.incarnation);
    const slots = await cluster.send(source, target, { slots: ofSecond, as: 'owner' });
    assert.ok(slots.length > SLOTS / 10, `${slots.length} slots were sent`);
    const flip: Stage['flip'] = (...not) => cluster.publish(moved(target, slots, 'owner'), not);
    await cut({ cluster, source, target, second, flip });
    await load.more(100);
    await load.end();
    await cluster.settled();
    const states = await Promise.all(cluster.processes.map((process) => cluster.state(process)));
    assert.equal(
      states.reduce((sum, { owned }) => sum + owned, 0),
      SLOTS,
      'each slot has one owner',
    );
    assert.deepEqual(
      states.flatMap(({ frozen }) => frozen),
      [],
    );
    await assertKept(cluster, load);
    assert.deepEqual(runTwice(processes.map(({ ran }) => ran)), []);
  });
}
