/** Describes an application on this machine for a load test: its URL, its database and its processes. */
import { UserError } from '@holdfast/base';
import type { ProcessGroup } from '@holdfast/base/processes';
import type { Target } from '@holdfast/client';
import { componentsOf, type AppStatus } from '@holdfast/engine/status';
import { localDatabase } from '@holdfast/machine';
import { connectMachine, type MachineClient } from '@holdfast/machine/drills';
import { adminUser, migratorUser } from '@holdfast/mariadb/accounts';
import type { App } from '@holdfast/spec';
import { loadApp } from '@holdfast/spec/parse';
import { answeredScenario } from '../working-steps.ts';
import { readyStatus, requireForTests, withCount, type LoadTestOptions } from '../preconditions.ts';
import { defaultScenario } from '../scenario/default-scenario.ts';
import { findScenario } from '../scenario/find-scenario.ts';
import type { Scenario } from '../scenario/scenario.ts';

export interface TestedApplication {
  /** The URL that real users use. */
  readonly url: string;
  /** Returns the current processes. The load may add instances or crash a server. */
  readonly parts: () => Promise<readonly ProcessGroup[]>;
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

/** @throws UserError when the application is not running or not ready */
export async function testedApplication(
  app: App,
  client: MachineClient,
  target: Target,
): Promise<TestedApplication> {
  const status = await readyStatus(client, target);
  const { url } = status;
  if (url === null) throw new UserError('the application has no URL, so it has no users');
  const { folder } = client.location;
  // The controller may be restarting.
  const parts = async (): Promise<ProcessGroup[]> =>
    processesOf((await client.status().catch(() => undefined)) ?? status);
  if (app.database === undefined) return { url, parts };
  const as = (user: string): ReturnType<typeof localDatabase> =>
    localDatabase(app, folder, { user, shell: target.env });
  const { url: writer } = await as(migratorUser);
  const { url: watcher, accounts } = await as(adminUser);
  const database = { writer, watcher, ...(accounts === undefined ? {} : { accounts }) };
  return { url, parts, database };
}

function processesOf(status: AppStatus): ProcessGroup[] {
  const instances = status.services.flatMap(({ name: service, instances }) =>
    instances.map(({ id, pid }) => ({ name: id, service, pid })),
  );
  const components = componentsOf(status).flatMap(
    ({ name, pid, members }) => members?.map(({ id, pid }) => ({ name: id, pid })) ?? [{ name, pid }],
  );
  return [...instances, ...components].flatMap(({ pid, ...about }) =>
    typeof pid === 'number' ? [{ ...about, pids: [pid] }] : [],
  );
}

export interface MachineTest {
  readonly app: App;
  readonly file: string;
  readonly client: MachineClient;
  readonly tested: TestedApplication;
  readonly scenario: Scenario;
}

/**
 * @param warning says what the test does to the application
 * @throws UserError when the application is not marked for tests, is not ready, or has no scenario
 */
export async function prepareMachineTest(
  target: Target,
  options: LoadTestOptions,
  warning: string,
): Promise<MachineTest> {
  const { app, file, folder } = await loadApp(target.app, target.cwd);
  requireForTests(app, options.yes, warning);
  const found = await findScenario(options, { folder, cwd: target.cwd });
  const client = await connectMachine(target);
  const tested = await testedApplication(app, client, target);
  const scenario = found ?? (await answeredScenario(defaultScenario(app), tested.url));
  target.notify(`scenario: ${scenario.source}`);
  return { app, file, client, tested, scenario: withCount(scenario, options) };
}
