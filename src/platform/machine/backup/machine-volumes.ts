/** The volumes of an application on this machine, as backups see them. */
import { mkdir, readdir, rm } from 'node:fs/promises';
import { LocalVolume } from '../../../backup/volumes/files/local-volume.ts';
import { findVolume, type BackedUpVolume, type Volumes } from '../../../backup/volumes/files/volume-files.ts';
import { OperationError } from '../../../base/errors.ts';
import { unlessMissing } from '../../../base/files.ts';
import { listed } from '../../../base/format.ts';
import { pollUntil } from '../../../base/poll.ts';
import { ownRunningProcesses } from '../processes/own-processes.ts';
import { volumeFolder, type StateFolder } from '../state/state-folder.ts';
import { backupFiles } from './backup-files.ts';
import { requestStop } from './stopped-services.ts';

/** How long instances may take to drain and exit, in ms. */
const STOP = { interval: 100, timeout: 600_000 };

export function machineVolumes(state: StateFolder, volumes: readonly BackedUpVolume[] | undefined): Volumes {
  return {
    async list() {
      const names = (await readdir(state.volumes).catch(unlessMissing)) ?? [];
      return names.filter((name) => findVolume(volumes, name) !== undefined).toSorted();
    },
    async open(id, { purpose }) {
      const found = findVolume(volumes, id);
      if (found === undefined) throw new OperationError(`there is no volume ${id}`);
      const folder = volumeFolder(state, found.volume.name, found.ordinal);
      if (purpose === 'restore') await mkdir(folder, { recursive: true });
      return new LocalVolume(folder);
    },
    async stopServices(services, signal) {
      const release = (): Promise<void> => rm(backupFiles(state).stopped, { force: true });
      await requestStop(state, services);
      const isStopped = async (): Promise<boolean> =>
        (await ownRunningProcesses(state)).every(({ record }) => !services.includes(record.service ?? ''));
      if (await pollUntil(isStopped, { ...STOP, signal })) return { [Symbol.asyncDispose]: release };
      await release();
      throw new OperationError(
        `${listed(services)} did not stop, and nothing was changed. See: holdfast status`,
      );
    },
  };
}
