/** Reads what `doctor` needs to know to name the upgrade steps on this machine. It changes nothing, and works without the controller. */
import { readIfThere } from '@holdfast/base/files';
import { findProgram, version } from '@holdfast/base/processes';
import type { OldProxy, UpgradeFacts } from '@holdfast/client/upgrade';
import { lastUsedVersion } from '@holdfast/mariadb-ha/server';
import { programVersion } from '@holdfast/mariadb/installation';
import { isOfOlderGeneration } from '../platform/database/machine-sql-proxy.ts';
import { memberFolder, serverIds } from '../platform/database/member-processes.ts';
import { oldServers } from '../platform/database/old-servers.ts';
import { sqlProxyControl } from '../platform/database/sql-proxy-control.ts';
import { ownRunningProcesses } from '../platform/processes/own-processes.ts';
import { SQL_PROXY } from '../platform/processes/process-record.ts';
import { controlSocket, type StateFolder } from '../platform/state/state-folder.ts';
import { stateVersion } from '../platform/state/state-version.ts';
import { programOf, unitHeader } from '../platform/systemd/unit-file.ts';
import { controllerBuild } from './control-client.ts';
import { unitPath } from './install-service.ts';
import type { LocalVersion } from './local-setup.ts';

/** How long a process may take to respond, in ms. What it would have said is then unknown. */
const RESPONSE_TIMEOUT = 10_000;

export async function machineUpgradeFacts(setup: LocalVersion): Promise<UpgradeFacts> {
  const { app, state } = setup;
  // The check of the versions reports a controller that does not respond.
  const controller = await controllerBuild(controlSocket(state), RESPONSE_TIMEOUT).catch(() => undefined);
  return {
    app,
    isCluster: false,
    flags: '',
    cli: version(),
    controller: controller?.version,
    oldProxy: await oldProxy(state),
    oldServers: await oldServers(state),
    mariadb: await mariadbVersions(setup),
    stateVersion: stateVersion(state.root),
    units: await units(setup),
  };
}

async function oldProxy(state: StateFolder): Promise<OldProxy | undefined> {
  const proxy = (await ownRunningProcesses(state)).find(({ record }) => record.id === SQL_PROXY);
  if (!isOfOlderGeneration(proxy?.record)) return undefined;
  const counts = await sqlProxyControl(state, AbortSignal.timeout(RESPONSE_TIMEOUT))
    .counts()
    .catch(() => undefined);
  return { services: [], moved: counts?.events.moved };
}

async function mariadbVersions({
  app: { database },
  state,
  shell,
}: LocalVersion): Promise<UpgradeFacts['mariadb']> {
  const mariadbd = findProgram('mariadbd', shell['PATH'] ?? '');
  if (mariadbd === undefined || database === undefined || database.topology === 'external') return undefined;
  const used = serverIds(database).flatMap((id) => lastUsedVersion(memberFolder(state, id)) ?? []);
  return used.length === 0 ? undefined : { installed: await programVersion(mariadbd), used };
}

async function units({ app, file, shell }: LocalVersion): Promise<NonNullable<UpgradeFacts['units']>> {
  const found = [false, true].map(async (isUserUnit) => {
    const path = unitPath(app.name, shell, isUserUnit);
    // An administrator may have made the unit unreadable.
    const text = await readIfThere(path).catch(() => undefined);
    const node = text?.startsWith(`${unitHeader(file)}\n`) === true ? programOf(text) : undefined;
    return node === undefined ? [] : [{ path, node, isUserUnit }];
  });
  return (await Promise.all(found)).flat();
}
