/** Presses each button, runs the command that its preview shows, and compares what reaches the controller and the database's lease. */
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { pollUntil } from '@holdfast/base';
import { commandLine, targetOf, type CommandContext } from '@holdfast/cli/testing';
import { connect } from '@holdfast/client';
import { stateFolder } from '@holdfast/machine/daemons';
import { controlSocket } from '@holdfast/machine/drills';
import {
  leaseFolder,
  listenForControl,
  openStateFolder,
  type ServedControl,
} from '@holdfast/machine/testing';
import { FileLeaseStore } from '@holdfast/mariadb-ha/cluster';
import { Application } from '../src/application.ts';
import type { Action } from '../src/view.ts';
import { CANARY, FakeApplication } from './fake-application.ts';

const FILE = `name: shop
services: { web: { run: 'true', instances: { min: 2, max: 6 }, rollout: {} } }
routes: { /: web }
`;

/** A kill needs a database server, so incidents.soak.ts presses that button. */
type Kinds = Exclude<Action['kind'], 'kill'>;

const steered = (action: string): unknown[] => ['steer', { web: { action, stage: CANARY.stage } }];

/** A new kind of action does not compile until it is listed here. */
const BUTTONS: { readonly [Kind in Kinds]: readonly [Action & { kind: Kind }, unknown[]] } = {
  scale: [{ kind: 'scale', service: 'web', count: 4 }, ['scale', { web: 4 }]],
  restart: [{ kind: 'restart', service: 'web' }, ['restart', 'web', true, false]],
  promote: [{ kind: 'promote', service: 'web' }, steered('promote')],
  'promote-all': [{ kind: 'promote-all', service: 'web' }, steered('promote-all')],
  abort: [{ kind: 'abort', service: 'web' }, steered('abort')],
  switchover: [{ kind: 'switchover' }, ['promote', 'database-2']],
};

/** Returns the changes that `work` requests of an application whose controller and database agents only record them. */
async function changesOf(
  folder: string,
  hasCanary: boolean,
  work: () => Promise<unknown>,
): Promise<unknown[]> {
  const state = stateFolder(folder);
  const fake = new FakeApplication(['web']);
  const changes = [] as unknown[];
  await openStateFolder(state);
  const record =
    (name: string) =>
    async (...parameters: unknown[]) => {
      changes.push([name, ...parameters]);
      return fake.status;
    };
  const steerRollouts = (requests: unknown): Promise<unknown> => {
    fake.setCanary(undefined);
    return record('steer')(requests);
  };
  if (hasCanary) fake.setCanary(CANARY);
  const control = {
    status: async () => fake.status,
    scale: record('scale'),
    restart: record('restart'),
    steerRollouts,
  };
  const listener = await listenForControl(controlSocket(state), control as unknown as ServedControl);
  const store = new FileLeaseStore(leaseFolder(state));
  const standby = { id: 'database-2', life: 'a' };
  await store.change(await store.read(), { primary: 'database-1', standby, state: 'active' });
  const done = new AbortController();
  const agent = pollUntil(
    async () => {
      const lease = await store.read();
      if (lease.wanted === null) return false;
      changes.push(['promote', lease.wanted]);
      return store.change(lease, { primary: lease.wanted, epoch: lease.epoch + 1, wanted: null });
    },
    { interval: 10, signal: done.signal },
  );
  try {
    await work();
    return changes;
  } finally {
    done.abort();
    await Promise.all([agent, listener.close()]);
  }
}

for (const [action, change] of Object.values(BUTTONS))
  test(`the button for a ${action.kind} does what the command in its preview does`, async (t) => {
    const folder = await mkdtemp(join(tmpdir(), 'holdfast-buttons-'));
    t.after(() => rm(folder, { recursive: true, force: true }));
    await writeFile(join(folder, 'holdfast.yaml'), FILE);
    const { signal } = t;
    const output = new PassThrough().resume() as unknown as NodeJS.WriteStream;
    const context: CommandContext = {
      cwd: '/',
      env: {},
      stdout: output,
      stderr: output,
      interrupted: signal,
      hurried: signal,
    };
    const target = targetOf({ app: folder }, context);
    const hasCanary = change[0] === 'steer';
    let words: string[] = [];
    const ofButton = await changesOf(folder, hasCanary, async () => {
      const page = new Application({
        client: await connect(target),
        target,
        allowsActions: true,
      });
      const { title, command } = await page.preview(action);
      words = command.split(' ').slice(1);
      await page.act(action, title);
    });
    const ofCommand = await changesOf(folder, hasCanary, () =>
      commandLine(context, () => undefined).parseAsync(words, { from: 'user' }),
    );
    assert.deepEqual({ ofButton, ofCommand }, { ofButton: [change], ofCommand: [change] });
  });
