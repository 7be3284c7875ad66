/** Releases on a simulated machine, whose controller is killed after each of its steps in turn. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseApp } from '@holdfast/spec/parse';
import { SimulatedMachine, type Code } from './simulated-machine.ts';

const app = parseApp(
  `name: shop
services:
  web: { run: x, rollout: { steps: [10, 50], hold: 30s } }
  api: { run: x, instances: { min: 1 }, rollout: { steps: [50], hold: 30s } }
  mail: { run: x, port: none, instances: { min: 1 } }
routes: { /: web, /api: api }
`,
  'holdfast.yaml',
);
const TICKS = 110;

async function released(code: Code, killAfter = Infinity, noticesCode = true): Promise<SimulatedMachine> {
  const machine = Object.assign(new SimulatedMachine(app), { noticesCode });
  await machine.run(12);
  assert.equal(machine.status?.state, 'ready');
  await machine.release(code);
  Object.assign(machine, { writes: 0, killAfter });
  await machine.run(TICKS);
  return machine;
}

const running = ({ instances }: SimulatedMachine): string[] =>
  [...instances.values()].map(({ service, code, state }) => `${service} ${code} ${state}`).toSorted();
const all = (code: Code): string[] => ['api', 'mail', 'web', 'web'].map((name) => `${name} ${code} ready`);

for (const [code, serves, exposure, state] of [
  ['good', 'good', 100, 'ready'],
  ['failing', 'old', 10, 'failing'],
  ['crashing', 'old', 0, 'failing'],
  ['unmigrated', 'old', 0, 'failing'],
] as const)
  test(`a release of ${code} code is all or nothing, wherever its controller is killed`, async () => {
    await using calm = await released(code);
    for (let killAfter = 0; killAfter <= calm.writes; killAfter += 1) {
      await using machine = await released(code, killAfter);
      assert.deepEqual(
        [
          running(machine),
          machine.exposure.get(code) ?? 0,
          machine.status?.state,
          machine.started.has(`mail ${code}`),
        ],
        [all(serves), exposure, state, code === serves],
        `killed after step ${killAfter}`,
      );
    }
  });

/** Returns the code that runs after a failed release, a crash and a scale-up. */
async function afterFailure(machine: SimulatedMachine): Promise<string[]> {
  machine.crash('web-1');
  await machine.scale('mail', 1);
  await machine.scale('web', 3);
  await machine.run(20);
  return [...new Set([...machine.instances.values()].map(({ code }) => code))];
}

for (const code of ['failing', 'unmigrated'] as const)
  test(`${code} code is not started by a crash or a scale-up, and the command in the status recovers`, async () => {
    await using machine = await released(code);
    assert.deepEqual(await afterFailure(machine), ['old']);
    assert.match(
      JSON.stringify(machine.status?.waiting),
      /server.js has changed.*holdfast up --detach --restart/,
    );
    await machine.release('good');
    await machine.scale('web', 2);
    await machine.run(TICKS);
    assert.deepEqual([running(machine), machine.status?.state], [all('good'), 'ready']);

    await using blind = await released(code, Infinity, false);
    assert.deepEqual((await afterFailure(blind)).toSorted(), [code, 'old'].toSorted());
  });

test('a release without overlap has none, wherever its controller is killed', async () => {
  for (let killAfter = 0, writes = Infinity; killAfter <= writes; killAfter += 1) {
    await using machine = new SimulatedMachine(app);
    await machine.run(12);
    await machine.release('good', 'request');
    Object.assign(machine, { writes: 0, killAfter });
    await machine.run(30);
    if (killAfter === 0) writes = machine.writes;
    assert.deepEqual(
      [running(machine), machine.status?.state, machine.hadOverlap],
      [all('good'), 'ready', false],
      `killed after step ${killAfter}`,
    );
  }
  await using rolling = await released('good');
  assert.ok(rolling.hadOverlap);
});
