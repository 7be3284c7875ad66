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

/** How long to wait for a change that is in progress, in ms. */
const READY_TIMEOUT = 30_000;

export interface TestedApplication {
  /** The URL that real users use. */
  readonly url: string;
  /** Returns the current processes. The load may add instances or crash a server. */
  readonly parts: () => Promise<readonly Part[]>;
  readonly database?: TestedDatabase;
}

/** Both URLs contain passwords. */
export interface TestedDatabase {
  /** The URL of an account that may change rows. */
  readonly writer: string;
  /** The URL of an account that sees all connections. */
  readonly watcher: string;
  /** The services' accounts, if each service has its own. */
  readonly accounts?: readonly string[];
}

/**
 * @param what says what the test does to the application
 * @throws UserError unless the file has `testing: true` or `yes` is set
 */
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
  // The controller may be restarting.
  const parts = async (): Promise<Part[]> =>
    partsOf((await control.status().catch(() => undefined)) ?? status);
  if (app.database === undefined) return { url, parts };
  const as = (user: string): ReturnType<typeof databaseOf> =>
    databaseOf(app, folder, { user, shell: context.env });
  const [{ url: writer }, { url: watcher, accounts }] = [await as(migratorUser), await as(adminUser)];
  const database = { writer, watcher, ...(accounts === undefined ? {} : { accounts }) };
  return { url, parts, database };
}

/** Waits until the application is ready, because nothing can be measured during a change. */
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
