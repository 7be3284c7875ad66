/** Runs examples/queue with real Redis, under a client that posts texts through two releases and a killed primary. */
import assert from 'node:assert/strict';
import { appendFile, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { sleep } from '@holdfast/base';
import { until } from '@holdfast/testing/until';
import { queuePackages } from './downloads.ts';
import { exampleFolder, killPrimary } from './example-folder.ts';

const WITHIN = 240_000;

test('every accepted text is counted, through releases of all services and a killed primary', async (t) => {
  await using app = await exampleFolder('queue');
  await symlink(await queuePackages(), join(app.path, 'node_modules'));
  await app.must('up', '--detach');
  const url = `http://127.0.0.1:${await app.routerPort()}/texts`;

  const accepted = new Map<string, number>();
  const refused: string[] = [];
  const done = new AbortController();
  const client = async (): Promise<void> => {
    for (let words = 1; !done.signal.aborted; words += 1) {
      const response = await fetch(url, { method: 'POST', body: 'word '.repeat(words) });
      const body = await response.text();
      if (response.status === 202) accepted.set((JSON.parse(body) as { id: string }).id, words);
      else refused.push(body);
      await sleep(50);
    }
  };
  const posting = client();
  const untilMore = (count = accepted.size + 10): Promise<unknown> =>
    until('more texts are accepted', WITHIN, () => Promise.resolve(accepted.size >= count));
  try {
    await untilMore();
    for (const service of ['web', 'worker']) await app.must('restart', service);
    const redis = app.pids()['redis-1'];
    await appendFile(join(app.path, 'redis.conf'), 'maxmemory 64mb\n');
    await app.must('up', '--detach');
    assert.notEqual(app.pids()['redis-1'], redis);
    await untilMore();
    await killPrimary(app);
    await untilMore();
  } finally {
    done.abort();
    await posting;
  }

  assert.deepEqual(refused, []);
  for (const [id, words] of accepted) {
    await until(`text ${words} is counted`, WITHIN, async () => (await fetch(`${url}/${id}`)).ok);
    assert.deepEqual(await (await fetch(`${url}/${id}`)).json(), { words });
  }
  t.diagnostic(`${accepted.size} texts were accepted and counted`);
});
