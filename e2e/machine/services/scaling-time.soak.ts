/** How long it takes from the moment at which the load rises until a new instance answers a user. */
import assert from 'node:assert/strict';
import { availableParallelism } from 'node:os';
import { test } from 'node:test';
import { askAs, Load } from '@holdfast/router/testing/load';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';
import { services } from '@holdfast/testing/services';

const LIMITS = {
  requests: 'instances: { min: 1, max: 2, requests: 10 }',
  sessions: 'stateful: { key: { header: x-user } }, instances: { min: 1, max: 2, sessions: 10 }',
  // Scaling by CPU adds no more instances than there are CPUs.
  ...(availableParallelism() > 1 ? { cpu: 'instances: { min: 1, max: 2, cpu: 5% }' } : {}),
};

for (const [signal, limit] of Object.entries(LIMITS))
  test(`scaling by ${signal} adds an instance that serves`, async (t) => {
    await using app = await AppFolder.create(
      `name: app\nservices: { web: { run: ${JSON.stringify(services.counter)}, ${limit} } }\n`,
    );
    await app.must('up', '--detach');
    const port = await app.routerPort();
    const began = performance.now();
    const load = new Load(
      port,
      Array.from({ length: 15 }, (_, index) => `user-${index}`),
    );
    let newcomers = 0;
    try {
      await eventually('the new instance answers', async () => {
        // Only new users reach a new instance, because existing sessions are sticky.
        const { body } = await askAs(port, `newcomer-${(newcomers += 1)}`);
        return (JSON.parse(body) as { instance: string }).instance === 'web-2';
      });
    } finally {
      await load.end();
    }
    t.diagnostic(`after ${Math.round(performance.now() - began)} ms`);
    assert.deepEqual(load.failures, []);
  });
