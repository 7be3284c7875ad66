/** The controller of one application: what it repairs, what it leaves alone, and what it reports. */
import assert from 'node:assert/strict';
import { before, it } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { RESOURCE_TYPES, type KubeObject } from '@holdfast/kube';
import { conditionOf, isConditionTrue, type Pod } from '@holdfast/kubernetes/drills';
import { OWNED_KINDS, type Condition } from '@holdfast/kubernetes/testing';
import { auditLog, isWrite, type AuditedRequest } from '../../support/audit.ts';
import type { Change, Community } from '../../support/community.ts';
import { controllers, CONTROLLER_USER, cpuTime, someLeader } from '../../support/controllers.ts';
import { query } from '../../support/database-access.ts';
import type { Holdfast } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import {
  assertUnharmedIn,
  crew,
  startLoad,
  assertServes,
  logInAtEveryRouter,
} from '../../support/members.ts';
import { ownedObjects, stateOf, versionsOf, type State } from '../../support/state.ts';
import { isReady } from '../../support/test-app.ts';
import { borrowExample } from './installations.ts';

/** For this many ms an idle controller must write nothing. */
const REST = 15_000;
/** The CPU time that an idle leader may use in that period, in ms. About 20 ms is usual. */
const REST_CPU = 500;
/** How long the controller may take for anything that does not wait for pods, in ms. */
const REACTION = 60_000;
/** How long the API server is down, in ms. This outlasts the leader's lease of 15 s. */
const AWAY = 25_000;
/** How long an autoscaler may take to get metrics of new pods, which changes its status and then the App's, in ms. */
const MEASURED_WITHIN = 120_000;

type Scaler = KubeObject & { readonly status?: { readonly conditions?: readonly Condition[] } };

/** With an autoscaler and an Ingress, there is every kind of object. */
const asAtFirst: Change = (spec) => {
  spec.services.login.instances = { min: 2, max: 6 };
  spec.services.community.instances = { min: 2, max: 10, cpu: '70%' };
  spec.router = { ingress: { host: 'community.example' } };
  delete spec.database['existingSecret'];
};
const threeLogins: Change = ({ services }) => {
  services.login.instances = { min: 3, max: 6 };
};

export function controller(resources: AsyncDisposableStack): void {
  let holdfast: Holdfast;
  let app: Community;
  /** The application's initial state. */
  let calm: State;
  before(async () => {
    holdfast = await sharedHoldfast.get();
    assert.ok(holdfast.cluster.isOwn, 'these tests stop the API server: they need a cluster of their own');
    app = await borrowExample(resources);
    await app.apply(asAtFirst);
    await app.ready();
    calm = await stateOf(app);
  });

  const requestsSince = async (start: number): Promise<AuditedRequest[]> =>
    (await auditLog(holdfast.cluster)).filter(
      ({ at, user, resource }) => at >= start && user === CONTROLLER_USER && resource !== 'leases',
    );
  const leadingPod = async (): Promise<Pod> => {
    const name = await someLeader(holdfast);
    const pod = (await controllers(holdfast)).find(({ metadata }) => metadata.name === name);
    assert.ok(pod, `the leader ${name} is a pod`);
    return pod;
  };
  const patch = (kind: keyof typeof RESOURCE_TYPES, name: string, change: object): Promise<KubeObject> =>
    holdfast.client.mergePatch(
      RESOURCE_TYPES[kind],
      { namespace: app.namespace, name: `community${name}` },
      change,
    );
  const remove = (kind: keyof typeof RESOURCE_TYPES, name: string): Promise<void> =>
    holdfast.client.remove(RESOURCE_TYPES[kind], { namespace: app.namespace, name: `community${name}` });
  const untilAsAtFirst = async (): Promise<void> => {
    let now: State = {};
    const isMended = async (): Promise<boolean> => isDeepStrictEqual((now = await stateOf(app)), calm);
    await app.until('everything is as at first', REACTION, isMended).catch(() => assert.deepEqual(now, calm));
  };
  const repaired = async (): Promise<void> => {
    await untilAsAtFirst();
    await app.ready();
  };
  const backToFirst = async (): Promise<void> => {
    await app.apply(asAtFirst);
    await app.ready();
    await repaired();
  };

  it('reports Ready only when users can log in at every router', () => logInAtEveryRouter(app));

  it('writes nothing and has no work while nothing changes', async () => {
    const leading = await leadingPod();
    /** Returns what the controller writes during `during`, and its CPU time in ms. */
    const measured = async (during: () => Promise<void>): Promise<{ written: string[]; cpu: number }> => {
      const start = Date.now();
      const before = await versionsOf(app);
      const used = await cpuTime(leading);
      await during();
      const changed = [...(await versionsOf(app))].filter(([key, version]) => before.get(key) !== version);
      const writes = (await requestsSince(start)).filter(isWrite);
      const written = [
        ...writes.map(({ verb, resource, name = '' }) => `${verb} ${resource} ${name}`),
        ...changed.map(([key]) => `changed: ${key}`),
      ];
      return { written, cpu: (await cpuTime(leading)) - used };
    };
    await app.until('the load is measured', MEASURED_WITHIN, async () => {
      const scaler = await app.get<Scaler>(RESOURCE_TYPES.HorizontalPodAutoscaler, 'community-community');
      return scaler !== undefined && conditionOf(scaler, 'ScalingActive')?.status === 'True';
    });
    await app.until('the status counts the users of the previous test', MEASURED_WITHIN, async () => {
      const instances = (await app.state()).services?.flatMap((service) => service.instances) ?? [];
      return instances.reduce((sum, { sessions }) => sum + (sessions ?? 0), 0) === 40;
    });
    await app.until('what the installation has left to do is done', REACTION, async () => {
      const before = await versionsOf(app);
      await delay(3_000);
      return isDeepStrictEqual(await versionsOf(app), before);
    });
    const quiet = await measured(async () => {
      const status = await app.state();
      await delay(REST);
      // The audit log only shows that the status was written. This comparison names the field that changed.
      assert.deepEqual(await app.state(), status);
    });
    assert.deepEqual(quiet.written, []);
    assert.ok(quiet.cpu < REST_CPU, `${quiet.cpu} ms of CPU time in ${REST} ms without a change`);

    // As a negative control, repeated edits must show up in both figures.
    const busy = await measured(async () => {
      const used = await cpuTime(leading);
      await app.until('the controller has worked', REACTION, async () => {
        await patch('Service', '-login', { metadata: { labels: { 'app.kubernetes.io/name': 'x' } } });
        return (await cpuTime(leading)) - used >= REST_CPU;
      });
    });
    assert.ok(busy.written.includes('patch services community-login'), busy.written.slice(0, 9).join());
    assert.ok(busy.written.includes('changed: Service/community-login'));
    await repaired();
  });

  it('says why a spec is unusable, and the active version keeps running', async () => {
    await app.apply(({ database }) => Object.assign(database, { existingSecret: 'nowhere' }));
    const words = await app.reported('Stalled', 'InvalidSpec', REACTION);
    assert.match(words, /database\.existingSecret: the Secret "nowhere" does not exist/);
    assert.match(words, /or change the spec; the active version keeps running/);
    await remove('PodDisruptionBudget', '-login');
    await untilAsAtFirst();
    assert.equal((await fetch(await app.url())).status, 200);
    await backToFirst();
  });

  it('causes no outage while the API server is down, and catches up afterwards', async () => {
    await using load = await startLoad(await app.url(), crew(0, 50));
    await holdfast.cluster.stopApiServer();
    const before = load.answered;
    await delay(AWAY);
    const answered = load.answered - before;
    await holdfast.cluster.startApiServer();
    assert.ok(answered > AWAY / 100, 'there was load');
    await app.apply(threeLogins);
    await app.ready();
    await load.end();
    await assertUnharmedIn(app, load);
    assert.equal((await app.pods('login')).filter(isReady).length, 3);
    await backToFirst();
  });

  it('recreates every kind of object that is deleted by hand', async () => {
    // Without these two all data would have to be given up.
    const kept = new Set(['community-database', 'community-generated']);
    const owned = await ownedObjects(app);
    const deleted = owned.filter(({ kind, metadata }) => kind !== 'Secret' || !kept.has(metadata.name));
    // The contract's Job is there only where nothing is left of what the one before it has told.
    const needed = deleted.filter(({ metadata }) => !metadata.name.startsWith('community-contract-'));
    const absent = OWNED_KINDS.filter((kind) => !deleted.some((object) => object.kind === kind));
    assert.deepEqual(absent, ['CronJob']);
    // A pod's token dies with its ServiceAccount, so those go before the pods are replaced, as the manual asks.
    const isAccount = ({ kind }: KubeObject): number => Number(kind === 'ServiceAccount');
    for (const { kind, metadata } of deleted.toSorted((one, other) => isAccount(other) - isAccount(one)))
      await holdfast.client.remove(RESOURCE_TYPES[kind as keyof typeof RESOURCE_TYPES], metadata);
    await app.until('all of them are there again', REACTION, async () => {
      const now = await ownedObjects(app);
      return needed.every((old) => now.some((object) => isRecreated(object, old)));
    });
    await app.ready();
    await repaired();
    assert.equal((await fetch(await app.url())).status, 200);
  });

  it('keeps the database running while its desired spec cannot start, and replaces it when it can', async () => {
    const server = async (): Promise<Pod | undefined> => (await app.pods('database'))[0];
    const reserve = (memory: string): Promise<void> =>
      app.apply(({ database }) => Object.assign(database, { resources: { memory } }));
    const before = await server();
    await reserve('500Gi');
    await app.until('it is told that it cannot be scheduled', REACTION, async () => {
      const { status, message = '' } = (await app.condition('Ready')) ?? {};
      return status === 'False' && /keeps running unchanged.*it cannot be scheduled/s.test(message);
    });
    await logInAtEveryRouter(app);
    assert.equal((await server())?.metadata.uid, before?.metadata.uid);
    await reserve('512Mi');
    await app.until('another server runs', REACTION, async () => {
      const now = await server();
      return now !== undefined && now.metadata.uid !== before?.metadata.uid && isConditionTrue(now, 'Ready');
    });
    await app.ready();
  });

  it('rotates all passwords when the password Secret is deleted', async () => {
    const before = await app.secret('community-database', 'holdfast');
    const old = new Set((await app.pods()).map(({ metadata }) => metadata.uid));
    const ref = { namespace: app.namespace, name: 'community-database' };
    await app.client.remove(RESOURCE_TYPES.Secret, ref);
    await app.until('every instance has been replaced by one with new passwords', 180_000, async () => {
      const pods = [...(await app.pods('login')), ...(await app.pods('community'))];
      return pods.length === 4 && pods.every((pod) => isReady(pod) && !old.has(pod.metadata.uid));
    });
    assert.notEqual(await app.secret('community-database', 'holdfast'), before);
    assert.deepEqual(await query(app, 'SELECT 1 AS answer'), [{ answer: 1 }]);
    await app.quiet();
    await assertServes(app);
  });
}

function isRecreated({ kind, metadata }: KubeObject, old: KubeObject): boolean {
  const isSameName = kind === old.kind && metadata.name === old.metadata.name;
  return isSameName && metadata.uid !== old.metadata.uid && metadata.deletionTimestamp === undefined;
}
