/** The running application as it is tested: where its users and its database are, and which processes it is. */
import { UserError } from '../../base/errors.ts';
import type { App } from '../../app/model.ts';
import type { Part } from '../../base/process-usage.ts';
import { sleep } from '../../base/sleep.ts';
import type { ShownStatus } from '../../controller/control.ts';
import { adminUser, migratorUser } from '../../database/accounts.ts';
import { databaseOf } from '../application-database.ts';
import { describeProblems } from '../output.ts';
import { controlOf, requireRunning } from '../verb-context.ts';
import type { CommonOptions, VerbContext } from '../verb.ts';

/** How long a change that is under way may take; ms. */
const READY_TIMEOUT = 30_000;

export interface TestedApplication {
  /** As its users have it. */
  readonly url: string;
  /** As they are now: the load may bring more instances, or end a server. */
  readonly parts: () => Promise<readonly Part[]>;
  readonly database?: TestedDatabase;
}

/** Both URLs hold passwords. */
export interface TestedDatabase {
  /** Of an account that may change rows. */
  readonly writer: string;
  /** Of one that sees all connections. */
  readonly watcher: string;
  /** Of the services, when each has one of its own. */
  readonly accounts?: readonly string[];
}

/** @param what is done to it, for people. @throws UserError unless it is marked as an installation to test, or `yes` */
export function requireForTests({ name, testing }: App, yes: boolean | undefined, what: string): void {
  if (testing || yes === true) return;
  throw new UserError(
    `${name} isn't marked as an installation to test, and ${what}. ` +
      'If nobody needs it now, write `testing: true` into its file, or add --yes.',
  );
}

/** @throws UserError when it does not run, or is not ready */
export async function testedApplication(
  app: App,
  folder: string,
  { options, context }: { readonly options: CommonOptions; readonly context: VerbContext },
): Promise<TestedApplication> {
  const status = await readyStatus(options, context);
  const { url } = status;
  if (url === null) throw new UserError('the application has no URL, so it has no users');
  const control = await controlOf(options, context);
  // Its controller may just be away.
  const parts = async (): Promise<Part[]> =>
    partsOf((await control.status().catch(() => undefined)) ?? status);
  if (app.database === undefined) return { url, parts };
  const as = (user: string): ReturnType<typeof databaseOf> =>
    databaseOf(app, folder, { user, shell: context.env });
  const [{ url: writer }, { url: watcher, accounts }] = [await as(migratorUser), await as(adminUser)];
  const database = { writer, watcher, ...(accounts === undefined ? {} : { accounts }) };
  return { url, parts, database };
}

/** Of an application that is being changed nothing can be measured. */
export async function readyStatus(options: CommonOptions, context: VerbContext): Promise<ShownStatus> {
  const control = await controlOf(options, context);
  const limit = AbortSignal.any([context.interrupted, AbortSignal.timeout(READY_TIMEOUT)]);
  for (;;) {
    const status = await control.status().catch(requireRunning(options, context));
    if (status?.state === 'ready') return status;
    if (limit.aborted)
      throw new UserError(
        status === undefined ? 'the application is just being started' : describeProblems(status, options),
      );
    await sleep(control.pace, limit);
  }
}

function partsOf({ services, database, ledger, router }: ShownStatus): Part[] {
  const instances = services.flatMap(({ name: service, instances }) =>
    instances.map(({ id, pid }) => ({ name: id, service, pid })),
  );
  const servers = database.members?.map(({ id, pid }) => ({ name: id, pid })) ?? [
    { name: 'database', pid: database.pid },
  ];
  const all = [
    ...instances,
    ...servers,
    { name: 'ledger', pid: ledger?.pid },
    { name: 'router', pid: router.pid },
  ];
  return all.flatMap(({ pid, ...about }) => (typeof pid === 'number' ? [{ ...about, pids: [pid] }] : []));
}
