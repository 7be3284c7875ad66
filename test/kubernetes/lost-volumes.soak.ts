/** Volumes of a replicated database are lost under writes. A server without the data never takes writes. It needs a test cluster of its own. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { RESOURCE_TYPES } from '../../src/kube/kube-object.ts';
import type { Pod } from '../../src/platform/kubernetes/observe/kinds.ts';
import type { AddressWriters } from './support/address-writers.ts';
import { startHoldfast, type Holdfast } from './support/holdfast.ts';
import { ReplicatedApp } from './support/replicated-app.ts';

const SERVERS = 3;

const nodeOf = ({ spec }: Pod): number => Number(spec.nodeName?.replace('node', ''));

describe('a replicated database that loses volumes', () => {
  let holdfast: Holdfast;
  let app: ReplicatedApp;
  let writers: AddressWriters;

  before(async () => {
    holdfast = await startHoldfast({ nodes: SERVERS });
    app = await ReplicatedApp.start(holdfast);
    await app.apply({ topology: 'replication', instances: SERVERS });
    await app.ready();
    await app.well(SERVERS);
    writers = await app.writers();
    await writers.goOn();
  });
  after(async () => {
    await writers?.end();
    await app?.[Symbol.asyncDispose]();
    await holdfast?.[Symbol.asyncDispose]();
  });

  async function roles(): Promise<readonly [primary: Pod, standby: Pod, third: Pod]> {
    const { primary, standby } = await app.well(SERVERS);
    const rank = ({ metadata }: Pod): number => -[standby?.id, primary].indexOf(metadata.name);
    const [first, second, third] = (await app.pods()).toSorted((one, other) => rank(one) - rank(other));
    return first && second && third ? [first, second, third] : assert.fail('there are three pods');
  }

  async function loseVolumes(...pods: readonly Pod[]): Promise<void> {
    const { client } = holdfast;
    for (const { metadata } of pods)
      await client.remove(RESOURCE_TYPES.PersistentVolumeClaim, {
        ...metadata,
        name: `data-${metadata.name}`,
      });
    await Promise.all(
      pods.map(({ metadata }) => client.remove(RESOURCE_TYPES.Pod, metadata, { gracePeriodSeconds: 0 })),
    );
  }

  async function saysBlocked(words: string): Promise<void> {
    await app.until(`the App says: ${words}`, async () => {
      const conditions = await app.conditions();
      const says = (type: string, status: string): boolean =>
        conditions.some(
          (one) => one.type === type && one.status === status && one.message?.includes(words) === true,
        );
      return says('DatabaseRedundant', 'False') && says('Ready', 'False');
    });
  }

  it('waits for the standby when the volume of the primary is lost while it is down', async () => {
    const [primary, standby] = await roles();
    await Promise.all([standby, primary].map((pod) => holdfast.cluster.killNode(nodeOf(pod))));
    await loseVolumes(primary);
    await holdfast.cluster.reviveNode(nodeOf(primary));
    await saysBlocked(`${primary.metadata.name}: empty`);
    await holdfast.cluster.reviveNode(nodeOf(standby));
    await app.well(SERVERS);
    await writers.goOn();
    assert.deepEqual(await writers.contradictions(), []);
  });

  it('stops when the volumes of the primary and the standby are lost, until the third server is named', async () => {
    await writers.end();
    const [primary, standby, third] = await roles();
    const { position } = await app.lease();
    await app.until(
      'the third server has had time for the last write',
      async () => (await app.lease()).position !== position,
    );
    await loseVolumes(primary, standby);
    await saysBlocked(`${standby.metadata.name}: empty`);
    await saysBlocked('switchover --to');
    assert.match(await app.verb('database', 'switchover', '--to', third.metadata.name), /is the primary now/);
    await app.well(SERVERS);
    await app.ready();
    assert.deepEqual(await writers.contradictions(), []);
  });
});
