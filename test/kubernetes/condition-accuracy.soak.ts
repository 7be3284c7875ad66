/** Checks that the App's conditions are true at the moment when they are reported. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { isConditionTrue, type Pod } from '../../src/platform/kubernetes/observe/kinds.ts';
import { logIn } from '../example/session-load.ts';
import { auditLog, isWrite } from './support/audit.ts';
import { Community } from './support/community.ts';
import { CONTROLLER_USER } from './support/controllers.ts';
import { migrationsWithMembers } from './support/example.ts';
import { startHoldfast, type Holdfast } from './support/holdfast.ts';
import { crew, PASSWORD } from './support/members.ts';

const RELEASES = 2;
const REACTION = 60_000;
/** A reconciliation in progress may have had this many of its writes refused. */
const MOST_REFUSED = 3;

describe('the conditions of an App', () => {
  let holdfast: Holdfast;
  let app: Community;
  before(async () => {
    holdfast = await startHoldfast({ nodes: 1 });
    app = await Community.in(holdfast, 'truth', await migrationsWithMembers());
    await app.apply(({ database }) => Object.assign(database, { storage: '1Gi' }));
  });
  after(() => holdfast?.[Symbol.asyncDispose]());

  /** Twenty users at each router, none of whom tries twice. */
  const logInEverywhere = async (): Promise<void> => {
    const routers = await app.pods('router');
    const serving = routers.filter(
      ({ metadata, status }) => metadata.deletionTimestamp === undefined && status?.podIP,
    );
    assert.equal(serving.length, 2);
    const logIns = serving.map(({ status }, number) =>
      logIn(`http://${status?.podIP ?? ''}:8080`, crew(number, 20), PASSWORD),
    );
    await Promise.all(logIns);
  };

  it('is Ready when users can log in at every router, after an installation and after each release', async () => {
    await app.ready();
    await logInEverywhere();
    for (let number = 1; number <= RELEASES; number += 1) {
      await app.apply(({ services }) => {
        services.login.env['RELEASE'] = { value: String(number) };
        services.login.stateful.drain = '1s';
      });
      await app.ready();
      await logInEverywhere();
    }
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
    await logInEverywhere();
    assert.equal((await server())?.metadata.uid, before?.metadata.uid);
    await reserve('512Mi');
    await app.until('another server runs', REACTION, async () => {
      const now = await server();
      return now !== undefined && now.metadata.uid !== before?.metadata.uid && isConditionTrue(now, 'Ready');
    });
    await app.ready();
  });

  it('reports a volume that cannot shrink, and stays Ready', async () => {
    await app.apply(({ database }) => Object.assign(database, { storage: '512Mi' }));
    await app.until('it is told', REACTION, async () => {
      const { status, message = '' } = (await app.condition('VolumeAsWanted')) ?? {};
      return status === 'False' && /has 1Gi and never shrinks\. Write storage: 1Gi/.test(message);
    });
    await app.ready();
    await app.apply(({ database }) => Object.assign(database, { storage: '1Gi' }));
    await app.ready();
    assert.equal(await app.condition('VolumeAsWanted'), undefined);
  });

  it('leaves an application alone whose namespace is being removed', async () => {
    await app.end();
    const refused = (await auditLog(holdfast.cluster)).filter(
      (request) =>
        request.user === CONTROLLER_USER &&
        request.namespace === app.namespace &&
        request.code === 403 &&
        isWrite(request),
    );
    assert.ok(refused.length <= MOST_REFUSED, JSON.stringify(refused, undefined, 1));
  });
});
