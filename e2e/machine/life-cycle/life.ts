/** Lives one life: after each event, the application must be healthy and hold what the model says. */
import assert from 'node:assert/strict';
import { until } from '@holdfast/testing/until';
import { randomFrom, type Random } from '@holdfast/testing/random';
import { checkOut, PREVIOUS } from '@holdfast/testing/released';
import type { Application } from './applications.ts';
import { CLOUD_EVENTS, type CloudEventName } from '../../kubernetes/life-cycle/cloud-events.ts';
import { canHappen, EVENTS, type EventName } from './events.ts';
import { Owner } from './owner.ts';
import { onCluster, onMachine } from './places.ts';

/** A timeout for a busy machine, in ms. */
const UPGRADED_WITHIN = 300_000;

export interface Life {
  readonly application: Application;
  readonly events: readonly (EventName | CloudEventName)[];
  readonly seed: number;
  /** A line for the shell that does harm after the events, which the life must find. */
  readonly fault?: string;
}

/** Deals whole decks of events like cards. Each goes to the shortest of the lives in which it can happen. */
export function dealEvents(
  applications: readonly Application[],
  decks: number,
  random: Random,
): EventName[][] {
  const lives = applications.map((application) => ({ application, events: [] as EventName[] }));
  for (let dealt = 0; dealt < decks; dealt += 1) {
    const deck = Object.keys(EVENTS) as EventName[];
    while (deck.length > 0) {
      const [event = assert.fail()] = deck.splice(Math.floor(random.next() * deck.length), 1);
      const open = lives.filter(({ application }) => canHappen(event, application));
      const fewest = Math.min(...open.map(({ events }) => events.length));
      random.pick(open.filter(({ events }) => events.length === fewest)).events.push(event);
    }
  }
  return lives.map(({ events }) => events);
}

/**
 * @param program the `bin/holdfast.js` to test on a machine
 * @returns the steps with their durations
 */
export async function live({ application, events, seed, fault }: Life, program = ''): Promise<string[]> {
  await using resources = new AsyncDisposableStack();
  const previous = application.upgrade ? resources.use(await checkOut(PREVIOUS, ['.'])) : undefined;
  assert.ok(
    previous || !application.upgrade,
    `this clone lacks the commit ${PREVIOUS}: git fetch --unshallow`,
  );
  const place = await (application.platform
    ? onCluster(application, previous, resources)
    : onMachine(application, { program, previous }, resources));
  const owner = await Owner.of(application, place);
  const random = randomFrom(seed);
  const step = async (name: string, event: () => Promise<unknown>): Promise<void> => {
    const began = performance.now();
    const line = owner.history.push(name) - 1;
    await event();
    await owner.untilHealthy();
    if (Object.keys(owner.model.data.rows).length > 0) await owner.check();
    await owner.use();
    await owner.check();
    // The switchover of a rolling restart would cut the next event's connection.
    if (!application.platform) await owner.untilRestarted();
    owner.history[line] += ` (${Math.round((performance.now() - began) / 1000)} s)`;
  };
  try {
    await step('first start', () => start(owner));
    if (application.upgrade) await step('upgrade', () => upgrade(owner));
    for (const name of events) await step(name, () => ({ ...EVENTS, ...CLOUD_EVENTS })[name](owner, random));
    if (fault !== undefined) await step('fault', () => owner.exits(0, fault));
    await step('audit', () => audit(owner));
    return owner.history.filter((line) => !line.startsWith(' '));
  } catch (cause) {
    throw new Error(await report(owner, cause), { cause });
  }
}

async function report(owner: Owner, cause: unknown): Promise<string> {
  const { stdout, stderr } = await owner.run('holdfast status');
  const warnings = await owner.place.cluster
    ?.kubectl(['events', '--all-namespaces', '--types=Warning'])
    .catch(String);
  return [...owner.history, String(cause), stdout + stderr, warnings?.slice(-5_000)].join('\n');
}

async function start(owner: Owner): Promise<void> {
  await owner.edit({});
  await owner.exits(0, owner.place.commands.prepare);
  if (owner.application.secrets) {
    owner.model.mail = 'the first password';
    await owner.exits(0, 'holdfast secret set mail password', owner.model.mail);
  }
  if (owner.application.isOnCloud) await heedDoctor(owner);
  await owner.up();
}

/** On a cluster, the new controller must restart no pod of a service, and run no migration Job again. */
async function upgrade(owner: Owner): Promise<void> {
  const { cluster } = owner.place;
  if (cluster === undefined) {
    await owner.place.upgrade();
    await owner.up();
    return;
  }
  const kubectl = (...args: string[]): Promise<string> => cluster.kubectl(['--namespace=bank', ...args]);
  const runs = '{range .items[*]}{.metadata.uid} {..restartCount} {.metadata.deletionTimestamp};{end}';
  const kept = async (): Promise<Record<'pods' | 'jobs', string>> => ({
    pods: await kubectl('get', 'pods', '--selector=holdfast.dev/service', `-o=jsonpath=${runs}`),
    jobs: await kubectl(
      'get',
      'jobs',
      '--selector=app.kubernetes.io/name=migrations',
      '-o=jsonpath={.items[*].metadata.uid}',
    ),
  });
  const before = await kept();
  assert.notEqual(before.pods, '');
  await owner.place.upgrade();
  // Holdfast's own pods get the new images, which shows that the new controller has reconciled the App.
  for (const workload of ['deployment/bank-router', 'statefulset/bank-database'])
    await until(`${workload} is upgraded`, UPGRADED_WITHIN, async () => {
      const images = await kubectl('get', workload, '-o=jsonpath={.spec.template.spec.containers[*].image}');
      return !images.includes(PREVIOUS);
    });
  await kubectl('rollout', 'status', 'deployment/bank-router');
  await owner.untilHealthy();
  assert.deepEqual(await kept(), before);
  await owner.up();
  // A deploy may build another image, which is a release.
  if (owner.application.source === 'image') assert.deepEqual(await kept(), before);
}

/** The services could not write to a shared volume otherwise. */
async function heedDoctor(owner: Owner): Promise<void> {
  const { stdout } = await owner.run('holdfast doctor');
  const driver = /the driver (\S+) does not apply fsGroup/.exec(stdout)?.[1];
  if (driver !== undefined)
    await owner.place.cluster?.kubectl([
      'patch',
      'csidriver',
      driver,
      '--patch={"spec":{"fsGroupPolicy":"File"}}',
    ]);
}

async function audit(owner: Owner): Promise<void> {
  await owner.untilRedundant();
  await owner.untilArchived();
  if (owner.release.topology !== 'single') await owner.exits(0, 'holdfast database verify');
  await owner.exits(0, 'holdfast backup verify');
  if (owner.application.ledger) await owner.exits(0, 'holdfast ledger verify payments');
}
