import { resolve } from 'node:path';
import type { Service } from '../../../../spec/src/model.ts';
import { machineWorkingDir } from '../../../../spec/src/platform-keys.ts';

/** Returns the folder in which a service's processes start. @param folder the folder of `holdfast.yaml` */
export function workingFolder(service: Service, folder: string): string {
  return resolve(folder, machineWorkingDir(service) ?? '.');
}
