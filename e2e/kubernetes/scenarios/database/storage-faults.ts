/** A single server on a cluster whose volume is lost. The second test goes on from the first, and leaves a new, migrated database. */
import assert from 'node:assert/strict';
import { before, it } from 'node:test';
import { RESOURCE_TYPES } from '@holdfast/kube';
import { appCondition, type AppObject } from '@holdfast/kubernetes/drills';
import type { ConfigMap } from '@holdfast/kubernetes/testing';
import { parseStamp, type DataStamp } from '@holdfast/mariadb-ha/server';
import type { Holdfast } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import type { ReplicatedApp } from '../../support/replicated-app.ts';
import { NAMESPACE, singleServer } from './installations.ts';

const POD = 'ledger-database-0';

export function storageFaults(): void {
  let holdfast: Holdfast;
  let app: ReplicatedApp;

  before(async () => {
    holdfast = await sharedHoldfast.get();
    app = await singleServer.get();
  });

  const kubectl = (...args: string[]): Promise<string> =>
    holdfast.cluster.kubectl([`--namespace=${NAMESPACE}`, ...args]);

  async function record(): Promise<DataStamp | undefined> {
    const ref = { namespace: NAMESPACE, name: 'ledger-database-record' };
    return parseStamp(
      (await holdfast.client.get<ConfigMap>(RESOURCE_TYPES.ConfigMap, ref))?.data?.['record.json'],
    );
  }

  async function stamped(): Promise<void> {
    await app.until('the record has the stamp', async () => ((await record())?.epoch ?? 0) > 0);
  }

  async function stalled(): Promise<void> {
    await app.until('the App says what is wrong', async () => {
      const object = await holdfast.client.get<AppObject>(RESOURCE_TYPES.App, {
        namespace: NAMESPACE,
        name: 'ledger',
      });
      const { message = '' } = (object && appCondition(object, 'Stalled')) ?? {};
      return new RegExp(`is empty.*holdfast database switchover --to ${POD}`).test(message);
    });
  }

  it('stops the App when it comes back empty', async () => {
    await stamped();
    await kubectl('delete', `pvc/data-${POD}`, `pod/${POD}`);
    await stalled();
    await assert.rejects(app.verb('database', 'status'), /ended with 1[^]*is empty/);
  });

  it('is initialised once that is accepted, and gets the migrations again', async () => {
    const job = (): Promise<string> => kubectl('get', 'jobs', '--output=jsonpath={.items[*].metadata.uid}');
    const earlier = await job();
    await app.verb('database', 'switchover', '--to', POD);
    await app.ready();
    await stamped();
    assert.ok(!['', earlier].includes(await job()));
  });
}
