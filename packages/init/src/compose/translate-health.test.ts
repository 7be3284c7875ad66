import assert from 'node:assert/strict';
import { test } from 'node:test';
import { awaiting, project, translate, WEB } from '../../test/compose-projects.ts';

test('a health check decides readiness only if a running service waited for it', async () => {
  const app = { ...WEB, healthcheck: { test: 'check' } };
  const cases: [waiter: object, command?: string][] = [
    [awaiting('app'), 'check'],
    [{ depends_on: ['app'] }],
    [{ ...awaiting('app'), profiles: ['test'] }],
  ];
  for (const [waiter, command] of cases) {
    const { at, said } = await translate(project({ app, other: { ...WEB, ...waiter } }));
    assert.equal(at('services.app.health.command'), command);
    assert.match(
      said,
      command ? /app.healthcheck: now also keeps requests away/ : /app.healthcheck: left out/,
    );
  }
});

test("an image's own check is left out too if nothing waits for it", async () => {
  const { at } = await translate(project({ app: WEB }), {
    [WEB.image]: { Healthcheck: { Test: ['CMD-SHELL', 'check'] } },
  });
  assert.deepEqual(at('services.app.health'), { tcp: true, start: '300s' });
});
