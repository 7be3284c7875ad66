/** Freezes and kills each process of the list of components in its pod. Those of different pods wait side by side. */
import assert from 'node:assert/strict';
import { before, describe, it } from 'node:test';
import { identify, isAlive, signalProcess } from '@holdfast/base/processes';
import { PROCESSES, type ProcessOn } from '@holdfast/engine/status';
import type { Pod } from '@holdfast/kubernetes/drills';
import { until } from '@holdfast/testing/until';
import { controllers, someLeader } from '../../support/controllers.ts';
import type { Holdfast } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { processesOf } from '../../support/pod-processes.ts';
import { BY_HEADER, NOTES, smallApp } from '../../support/small-app.ts';
import { isReady, type TestApp } from '../../support/test-app.ts';

const WITHIN = 300_000;

type Name = Exclude<ProcessOn<'kubernetes'>, 'controller'>;

const ONE = { ...NOTES, instances: { min: 1 } };
const SMALL = { router: { instances: 1 }, services: { login: ONE } };
const APPS = {
  single: {
    ...SMALL,
    services: { login: { ...ONE, volumes: { files: { path: '/files' } } } },
    database: { topology: 'single', memory: '32Mi' },
    ledger: { store: 'database' },
    backup: { to: './backups' },
  },
  replicated: { ...SMALL, database: { topology: 'replication', memory: '32Mi' } },
  stateful: { ...SMALL, services: { login: { ...ONE, stateful: BY_HEADER } } },
};

/** The application that has each process, the label of its pod, and its command line. */
const PLACES: Readonly<Record<Name, readonly [keyof typeof APPS, string, RegExp]>> = {
  'sql-proxy': ['single', 'login', /node .* sidecar$/],
  ledger: ['single', 'ledger', /node .* ledger serve$/],
  backup: ['single', 'backup', /node .* backup serve$/],
  'volume-agent': ['single', 'volume-agent', /node .* backup agent$/],
  database: ['replicated', 'database', /^\S*mariadbd /],
  'database-agent': ['replicated', 'database', /node .* agent$/],
  'database-proxy': ['replicated', 'database', /^\S*haproxy /],
  router: ['stateful', 'router', /^\S*haproxy /],
  'router-daemon': ['stateful', 'router', /node .* router$/],
  drain: ['stateful', 'login', /node .* drain$/],
};

/** These have no readiness probe, so the status names them by what the backups lack. */
const WITHOUT_READINESS: readonly Name[] = ['backup', 'volume-agent'];

/** Sends the signal once a ready pod has such processes. @returns a function that waits until they are gone */
async function signalIn(
  pods: () => Promise<readonly Pod[]>,
  command: RegExp,
  signal: NodeJS.Signals,
): Promise<() => Promise<void>> {
  let pids: number[] = [];
  await until(`${command} runs`, WITHIN, async () => {
    const pod = (await pods()).findLast(isReady);
    const all = pod === undefined ? [] : await processesOf(pod);
    pids = all.filter((one) => command.test(one.command)).map(({ pid }) => pid);
    return pids.length > 0;
  });
  const identities = pids.flatMap((pid) => identify(pid) ?? []);
  for (const pid of pids) signalProcess(pid, signal);
  return () => until(`${command} is gone`, WITHIN, async () => !identities.some(isAlive));
}

async function freezeAndKill(app: TestApp, name: Name): Promise<void> {
  const [, part, command] = PLACES[name];
  const pods = async (): Promise<Pod[]> =>
    (await app.pods()).filter(({ metadata }) => metadata.labels?.['app.kubernetes.io/name'] === part);
  const untilReplaced = await signalIn(pods, command, 'SIGSTOP');
  if (!WITHOUT_READINESS.includes(name))
    await app.until(`the status names ${name}`, WITHIN, async () =>
      JSON.stringify(await app.state()).includes(`${PROCESSES[name].title} does not respond`),
    );
  await untilReplaced();
  await (
    await signalIn(pods, command, 'SIGKILL')
  )();
  // This signal changes nothing, so it only waits for the successor.
  await signalIn(pods, command, 'SIGCONT');
  await app.ready(WITHIN);
}

export function hangs(): void {
  let holdfast: Holdfast;
  before(async () => {
    holdfast = await sharedHoldfast.get();
  });

  describe('those of an application', { concurrency: true }, () => {
    for (const [kind, spec] of Object.entries(APPS))
      it(`are named and replaced, and no service is restarted for it (${kind})`, async () => {
        await using app = await smallApp(holdfast, `hangs-${kind}`, spec);
        await app.quiet(WITHIN);
        const instance = async (): Promise<unknown> => {
          const { metadata, status } = await app.readyPod('login');
          return [metadata.uid, status?.containerStatuses?.[0]?.restartCount];
        };
        const first = await instance();
        const names = (Object.keys(PLACES) as Name[]).filter((name) => PLACES[name][0] === kind);
        const byPod = [...Map.groupBy(names, (name) => PLACES[name][1]).values()];
        await Promise.all(
          byPod.map(async (some) => {
            for (const name of some) await freezeAndKill(app, name);
          }),
        );
        assert.deepEqual(await instance(), first);
      });
  });

  it('include the controller', async () => {
    for (const signal of ['SIGSTOP', 'SIGKILL', 'SIGCONT'] as const) {
      const untilGone = await signalIn(() => controllers(holdfast), /node .* --cluster$/, signal);
      if (signal !== 'SIGCONT') await untilGone();
    }
    await someLeader(holdfast);
  });
}
