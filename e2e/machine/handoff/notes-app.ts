/** Runs the notes service on a machine under load, and checks its invariants afterwards. */
import assert from 'node:assert/strict';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Status } from '@holdfast/engine/status';
import { statusWhen } from '@holdfast/machine/testing/running-services';
import { runTwice } from '@holdfast/sessions/testing/support/load';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { Looks } from '@holdfast/testing/looks';
import { fixture } from '@holdfast/testing/programs';
import { NoteLoad } from './note-load.ts';

/** This is longer than any think time plus the longest outage. */
const SERVED_WITHIN_MS = 60_000;

export interface SceneOptions {
  readonly users: number;
  /** The think time between two requests of a user, in ms. */
  readonly think: number;
  readonly handoff?: boolean;
  /** A fixture file from `packages/sessions/test`. The default is the one without faults. */
  readonly service?: string;
  /** The service's environment. */
  readonly env?: Readonly<Record<string, string>>;
}

/** A running application and its users. Disposing of it stops both. */
export interface Scene extends AsyncDisposable {
  readonly app: AppFolder;
  readonly load: NoteLoad;
}

function file({ handoff = true, service = 'notes', env = {} }: SceneOptions): string {
  const values = Object.entries(env).map(([name, value]) => [name, { value }]);
  return `name: notes
services:
  notes:
    run: ${JSON.stringify(`node ${fixture(`sessions/test/fixtures/${service}`)}`)}
    env: ${JSON.stringify(Object.fromEntries(values))}
    health: { ready: /ready }
    stateful: { key: { header: x-user }, handoff: ${handoff}, drain: 30s }
    instances: { min: 2, max: 4 }
`;
}

/** Starts two instances, and users who each have a session. */
export async function underLoad(options: SceneOptions): Promise<Scene> {
  const { users, think } = options;
  await using started = new AsyncDisposableStack();
  const app = started.use(await AppFolder.create(file(options)));
  await app.must('up', '--detach');
  await statusWhen(app, 'both have their share', isEvenOver(2));
  const load = new NoteLoad({ port: await app.routerPort(), users, think });
  started.defer(() => load.end());
  await everybodyServed(load, 0);
  const all = started.move();
  return { app, load, [Symbol.asyncDispose]: () => all.disposeAsync() };
}

/** Waits until every user has had a response to a request that started after `since` (ms since the epoch). */
export async function everybodyServed(load: NoteLoad, since: number): Promise<void> {
  const giveUp = AbortSignal.timeout(SERVED_WITHIN_MS);
  const looks = new Looks();
  while (!load.isEverybodyServedSince(since)) {
    if (giveUp.aborted) throw new Error(`somebody was not served in ${SERVED_WITHIN_MS} ms`);
    await looks.next();
  }
}

/** Checks that this many instances have equal shares, and that every session has a replica. */
export const isEvenOver =
  (count: number) =>
  (status: Status): boolean => {
    const { instances = [] } = status.services[0] ?? {};
    return isWhole(status) && instances.filter(({ share = 0 }) => share > 0.9 / count).length === count;
  };

/** Returns whether nothing is in progress and every session is on two instances. */
export function isWhole({ state, services: [notes] }: Status): boolean {
  const { alone = 0, incomplete = 0 } = notes?.copies ?? {};
  return state === 'ready' && alone === 0 && incomplete === 0;
}

/** Asserts that no acknowledged write is lost and no request ran twice. The caller checks the failed requests. */
export async function assertNothingLost({ app, load }: Scene): Promise<void> {
  await load.end();
  await load.checkAll();
  assert.deepEqual(load.lost, []);
  const logs = (await readdir(app.state.logs)).filter((name) => name.startsWith('notes-'));
  const lines = await Promise.all(
    logs.map(async (name) => (await readFile(join(app.state.logs, name), 'utf8')).split('\n')),
  );
  assert.deepEqual(runTwice(lines), []);
  const { length } = load.users;
  assert.ok(load.acknowledged > 2 * length, `${load.acknowledged} were acknowledged`);
}

/**
 * Returns the pid of an instance, the router or the database.
 * @throws when there is none
 */
export function pidOf(app: AppFolder, id: string): number {
  const pid = app.pids()[id];
  if (pid === undefined) throw new Error(`${id} does not run`);
  return pid;
}
