import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { choosePort, takePort } from './ports.ts';
import { releasePorts } from './reservations.ts';

const request = {
  host: '127.0.0.1',
  owner: 'shop/web-1',
  seed: String(process.pid),
  excluded: new Set<number>(),
};

test('a port that another application has chosen is not chosen before it listens, until that application exits', async (t) => {
  const script = `import { choosePort } from ${JSON.stringify(new URL('ports.ts', import.meta.url).href)};
    console.log(String(await choosePort({ ...${JSON.stringify(request)}, excluded: new Set() })));
    process.stdin.resume();`;
  const other = spawn(process.execPath, ['--input-type=module', '-e', script]);
  t.after(() => other.kill('SIGKILL'));
  t.after(() => releasePorts());
  const [line] = (await once(createInterface(other.stdout), 'line')) as [string];
  const own = await Promise.all([choosePort(request), choosePort(request)]);
  assert.equal(new Set([Number(line), ...own]).size, 3);
  assert.equal(await takePort(request.host, Number(line), request.owner), false);
  other.kill('SIGKILL');
  await once(other, 'exit');
  assert.equal(await takePort(request.host, Number(line), request.owner), true);
});
