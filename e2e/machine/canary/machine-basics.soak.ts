/** Canary releases with real processes and HAProxy. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '@holdfast/testing/until';
import { killNow } from '@holdfast/machine/testing/app-folder';
import { badRelease, exits, goodRelease, onMachine } from './releases.ts';
import { WITHIN } from './visitors.ts';

test('a bad version reaches only its first step, and a good one moves every user once', async () => {
  await using site = await onMachine();
  await badRelease(site, { users: 40, fails: 2, share: 50 });
  // The file still has the bad version, from which an old instance must not be restarted.
  const pid = site.folder.pids()['front-1'] ?? assert.fail();
  killNow(pid);
  await until('it is back', WITHIN, async () => {
    const [instance] = (await site.status())?.services[0]?.instances ?? [];
    return instance?.state === 'ready' && instance.pid !== pid;
  });
  await goodRelease(site);
  await (await fetch(site.url)).text();
  assert.match(
    await exits(0, site.run('metrics')),
    /^holdfast_response_seconds_bucket\{.*service="front",version="stable",le="\+Inf"\} [1-9]/m,
  );
});
