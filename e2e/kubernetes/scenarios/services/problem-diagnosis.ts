/** The App names the real cause of a problem, and only a real termination begins a drain. The cases wait side by side. */
import assert from 'node:assert/strict';
import { before, describe, it } from 'node:test';
import { RESOURCE_TYPES } from '@holdfast/kube';
import { conditionOf, type Deployment, type Pod } from '@holdfast/kubernetes/drills';
import { killController, someLeader } from '../../support/controllers.ts';
import type { Holdfast } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { killIn } from '../../support/pod-processes.ts';
import { BY_HEADER, NOTES, smallApp, warnsOfLostSessions } from '../../support/small-app.ts';
import { isReady } from '../../support/test-app.ts';

const WITHIN = 180_000;
const DRAIN = 10_000;
const router = { instances: 1 };

export function problemDiagnosis(): void {
  describe('an application with a problem', { concurrency: true }, () => {
    let holdfast: Holdfast;
    before(async () => {
      holdfast = await sharedHoldfast.get();
    });

    it('keeps its full drain time after an outside request, and after a restart by the liveness probe', async () => {
      const login = {
        ...NOTES,
        health: { ready: '/ready', live: '/ready', timeout: '2s' },
        stateful: { ...BY_HEADER, drain: `${DRAIN / 1000}s` },
      };
      await using app = await smallApp(holdfast, 'drain-time', { services: { login }, router });
      await app.quiet();
      const pod = await app.readyPod('login');
      const { name } = pod.metadata;
      assert.equal((await fetch(`http://${pod.status?.podIP ?? ''}:23390/drain`)).status, 403);
      await killIn(pod, 'notes.mjs', 'SIGSTOP');
      await app.until('its container has been restarted', WITHIN, async () => {
        const now = await app.get<Pod>(RESOURCE_TYPES.Pod, name);
        return now !== undefined && isReady(now) && now.status?.containerStatuses?.[0]?.restartCount === 1;
      });
      await warnsOfLostSessions(app);
      await app.quiet();
      const url = await app.url();
      for (let user = 0; user < 20; user += 1)
        await fetch(`${url}/list`, { headers: { 'x-user': `user-${user}` } });
      const logs = ['logs', name, '--container=drain', `--namespace=${app.namespace}`];
      assert.equal(await app.cluster.kubectl(logs), '');
      const followed = app.cluster.kubectl([...logs, '--follow']);
      const deletedAt = Date.now();
      await app.client.remove(RESOURCE_TYPES.Pod, pod.metadata);
      const log = await followed;
      const [, overAt = ''] = /"time":"([^"]+)".*the drain time is over/.exec(log) ?? [];
      assert.ok(Date.parse(overAt) - deletedAt >= DRAIN, log);
      assert.match(log, /all users have been released/);
      await app.quiet();
      assert.equal(
        (await app.events()).filter(({ reason }) => reason === 'SessionsLost').length,
        1,
        'a drain is no loss',
      );
    });

    it('names a health path that hangs, stalls, and recovers with it', async () => {
      const login = { ...NOTES, health: { ready: '/ready', start: '60s', timeout: '3s' } };
      await using app = await smallApp(holdfast, 'hanging-path', { services: { login }, router });
      await app.quiet();
      const pod = await app.readyPod('login');
      await killIn(pod, 'notes.mjs', 'SIGSTOP');
      await app.says('Ready', 'False', /\/ready does not answer within 3 s/);
      await app.says(
        'Stalled',
        'True',
        new RegExp(`${pod.metadata.name} has not been ready since .*: /ready does not`),
      );
      await killIn(pod, 'notes.mjs', 'SIGCONT');
      await app.ready();
    });

    it('keeps a release while the database is down, also under another controller, and completes it afterwards', async () => {
      const login = {
        image: 'localhost/community/community:1',
        env: { TOKEN_KEY: { generate: 32 } },
        health: { ready: '/live' },
        stop: '1s',
      };
      const database = { topology: 'single', memory: '32Mi', storage: '1Gi' };
      await using app = await smallApp(holdfast, 'database-down', { services: { login }, database, router });
      await app.ready();
      const { metadata } = await app.readyPod('database');
      const hold = (finalizers: string[]): Promise<unknown> =>
        app.client.mergePatch(RESOURCE_TYPES.Pod, metadata, { metadata: { finalizers } });
      await hold(['example.org/hold']);
      try {
        await app.client.remove(RESOURCE_TYPES.Pod, metadata);
        await app.until('the server has stopped', WITHIN, async () =>
          (await app.pods('database')).every(({ status }) => status?.phase !== 'Running'),
        );
        await app.apply(({ services }) =>
          Object.assign(services.login, { health: { ready: '/ready', start: '20s' } }),
        );
        await app.until("the release's deadline has passed", WITHIN, async () => {
          const deployment = await app.get<Deployment>(RESOURCE_TYPES.Deployment, 'community-login');
          return deployment !== undefined && conditionOf(deployment, 'Progressing')?.status === 'False';
        });
        await app.says(
          'Ready',
          'False',
          /database: .*finalizer example.org\/hold.*login: waits for the database/,
        );
        await app.says('Stalled', 'False');
        await killController(holdfast, await someLeader(holdfast));
      } finally {
        await hold([]);
      }
      await app.ready();
      assert.deepEqual(
        (await app.events()).filter(({ reason }) => reason === 'RolledBack'),
        [],
      );
    });
  });
}
