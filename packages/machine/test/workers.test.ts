/** Tests workers, which are services without a port. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { AppFolder } from './app-folder.ts';
import { eventually } from '@holdfast/router/testing/haproxy';
import { services } from '@holdfast/testing/services';
import { instanceOf, statusWhen } from './running-services.ts';

const WORKER = `process.on('SIGTERM', () => {
  require('node:fs').writeFileSync(process.env.INSTANCE, String(process.env.PORT));
  process.exit();
});
process.on('SIGUSR2', () => process.exit(0));
console.log('started ' + process.pid);
setInterval(() => undefined, 1_000);
`;

test('a worker keeps its instance count, is not probed, may exit with 0, and may finish its work', async () => {
  const yaml = `name: shop
services:
  web: { run: "${services.counter}", instances: { min: 1 } }
  mail: { run: node mail.cjs, port: none }
`;
  await using app = await AppFolder.create(yaml, { files: { 'mail.cjs': WORKER } });
  await app.must('up', '--detach');
  const first = instanceOf(await app.status(), 'mail-1');
  assert.deepEqual([first.state, first.address], ['ready', '']);
  process.kill(first.pid ?? 0, 'SIGKILL');
  await statusWhen(app, 'another one is at work', (status) => {
    const { pid, state } = instanceOf(status, 'mail-1');
    return state === 'ready' && pid !== first.pid;
  });
  for (let exits = 0; exits < 2; exits += 1) {
    const { pid } = instanceOf(await app.status(), 'mail-1');
    const seenAt = Date.now();
    await eventually(
      'it has worked for a second',
      async () => Date.now() - seenAt > 1_000 && (await hasStarted(app, pid)),
    );
    process.kill(pid ?? 0, 'SIGUSR2');
    await statusWhen(app, 'it is restarted after exit code 0', (status) => {
      const next = instanceOf(status, 'mail-1');
      return next.state === 'ready' && next.pid !== pid;
    });
    const { failures, failed } = instanceOf(await app.status(), 'mail-1');
    assert.deepEqual([failures, failed], [0, false]);
  }
  const last = instanceOf(await app.status(), 'mail-1');
  await eventually('it handles signals', () => hasStarted(app, last.pid));
  await app.must('down');
  const left = ['mail-1', 'mail-2'].map((id) => readFile(join(app.path, id), 'utf8'));
  assert.deepEqual(await Promise.all(left), ['undefined', 'undefined'], 'no port is given');
});

async function hasStarted(app: AppFolder, pid: number | null): Promise<boolean> {
  return (await readFile(join(app.state.logs, 'mail-1.log'), 'utf8')).includes(`started ${pid}\n`);
}
