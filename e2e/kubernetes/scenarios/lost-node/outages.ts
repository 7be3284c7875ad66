/** Switches off, partitions and freezes the nodes under the example. */
import assert from 'node:assert/strict';
import { it, type TestContext } from 'node:test';
import type { NodeFault, Users } from '../../support/node-loss.ts';
import { healthyExample } from './installations.ts';

/** Everybody must be served again before Kubernetes has noticed. */
export async function loseNodeOf(t: TestContext, role: string, fault: NodeFault): Promise<Users> {
  const loss = await healthyExample();
  const node = await loss.nodeOf(role);
  const roles = (await loss.roles()).get(node);
  await using users = await loss.users(node, { fault });
  const began = Date.now();
  {
    await using outage = new AsyncDisposableStack();
    outage.use(await loss.lose(node, fault));
    await loss.untilWithdrawn(node);
    const withdrawn = (Date.now() - began) / 1_000;
    await users.untilServed();
    assert.equal(await loss.isNoticedByKubernetes(node), false);
    const { stdout } = await loss.cli.run('status');
    assert.match(stdout.split('\n')[1] ?? '', new RegExp(`node ${node}: it does not answer`), stdout);
    await loss.untilReplaced(node);
    t.diagnostic(
      `${roles?.join(', ')}: withdrawn after ${withdrawn} s, replaced after ${(Date.now() - began) / 1_000} s`,
    );
  }
  await loss.untilWhole();
  await users.untilServed();
  t.diagnostic(
    `failing for ${JSON.stringify(users.failingFor(began))}; the last: ${users.failed.at(-1)?.text}`,
  );
  assert.deepEqual(await loss.lostPayments(users), []);
  return users;
}

export function outages(): void {
  for (const [role, fault] of [
    ['leader', 'off'],
    ['primary', 'partitioned'],
    ['login', 'frozen'],
  ] as const)
    it(`loses no session and no payment when the node of the ${role} is ${fault}, and returns`, async (t) => {
      assert.deepEqual((await loseNodeOf(t, role, fault)).lost, []);
    });
}
