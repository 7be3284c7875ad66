/** `database.settings` and `database.image` on a simulated cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { valueAt } from '@holdfast/base';
import { Simulation, specOf } from './simulation.ts';

const spec = (keys: object): object => ({
  ...specOf({ number: 1, kind: 'good', files: 1, more: false }),
  database: { topology: 'single', ...keys },
});

async function deploy(
  simulation: Simulation,
  keys: object,
): Promise<{ template: unknown; published: unknown }> {
  simulation.want(spec(keys));
  await simulation.settle();
  const { api } = simulation;
  return {
    template: valueAt(api.get('StatefulSet', { name: 'shop-database' }), 'spec', 'template'),
    published: valueAt(
      api.get('ConfigMap', { name: 'shop-database-record' }),
      'data',
      'database-settings.json',
    ),
  };
}

test('dynamic settings never change the pods, not even the first one, and other settings do', async () => {
  const simulation = new Simulation();
  const plain = await deploy(simulation, {});
  assert.deepEqual(await deploy(simulation, { settings: { max_connections: 99 } }), {
    template: plain.template,
    published: '{"max_connections":"99"}',
  });
  const restarted = await deploy(simulation, { settings: { back_log: 99 } });
  assert.notDeepEqual(restarted.template, plain.template);
  assert.equal(restarted.published, undefined);
  assert.deepEqual(await deploy(simulation, {}), plain);
  assert.equal(simulation.condition('Ready')?.status, 'True');
});

test('settings and the image reach no server before their preflight Job has passed', async () => {
  const simulation = new Simulation();
  await deploy(simulation, {});
  const from = simulation.api.history.length;
  const { template } = await deploy(simulation, { image: 'own:11.8', settings: { max_connections: 99 } });
  assert.equal(valueAt(template, 'spec', 'containers', '0', 'image'), 'own:11.8');
  const objects = simulation.api.history.slice(from).flatMap(({ object }) => object ?? []);
  const first = (text: string): number =>
    objects.findIndex((object) => JSON.stringify(object).includes(text));
  const passed = first('"Complete"');
  assert.match(objects[passed]?.metadata.name ?? '', /^shop-trial-/);
  assert.ok(passed < first('database-settings.json'));
  assert.ok(passed < objects.findIndex(({ kind }) => kind === 'StatefulSet'));
});
