/** With `writers: all`, a member that fails under writes takes only its own connections with it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { spreadConnections, valueOf } from './clients/spread-connections.ts';
import { until } from '@holdfast/testing/command';
import type { ReplicatedDatabase } from './replicated.ts';
import { keepsWrites } from './under-writes.ts';

const FAULTS = [
  ['primary', 'SIGKILL'],
  ['standby', 'SIGSTOP'],
  ['primary', 'SIGTERM'],
  ['primary', 'SIGSTOP'],
] as const;

test('the connections to the other members survive a member that is killed, frozen or stopped', (t) =>
  keepsWrites(
    async (database, writers, address) => {
      database.keepStarting();
      for (const [who, signal] of FAULTS) {
        await using resources = new AsyncDisposableStack();
        await database.complete();
        const clients = await spreadConnections(address.url, 3, resources);
        const { victim, pid } = await victimOf(database, who, signal);
        let isCut = false;
        clients.get(victim)?.on('error', () => (isCut = true));
        process.kill(pid, signal);
        const pause = await writers.longestPause(3_000);
        await until(
          () => `the connection to ${victim} is cut: ${database.logs()}`,
          () => isCut,
        );
        await until(
          () => `there is another primary: ${database.logs()}`,
          async () => (await database.healthy()).primary !== victim,
        );
        if (signal === 'SIGSTOP') database.killServer(victim);
        await database.complete();
        clients.delete(victim);
        for (const [member, client] of clients)
          assert.equal(
            await valueOf(client, 'SELECT @@wsrep_node_name').catch(String),
            member,
            `${signal} for the ${who}: ${database.logs()}`,
          );
        t.diagnostic(`${signal} for the ${who}: commits paused for ${Math.round(pause)} ms`);
      }
    },
    { isGalera: true, isMultiPrimary: true },
  ));

/** SIGTERM goes to the agent, which then stops its server. */
async function victimOf(
  database: ReplicatedDatabase,
  who: 'primary' | 'standby',
  signal: NodeJS.Signals,
): Promise<{ victim: string; pid: number }> {
  const { primary, standby } = await database.healthy();
  const victim = (who === 'primary' ? primary : standby?.id) ?? assert.fail();
  const agent = database.agents.get(victim) ?? assert.fail();
  return { victim, pid: signal === 'SIGTERM' ? agent.pid : database.serverOf(victim) };
}
