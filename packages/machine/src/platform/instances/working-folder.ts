import { resolve } from 'node:path';
import { machineWorkingDir, type Service } from '@holdfast/spec';

/** Returns the folder in which a service's processes start. @param folder the folder of `holdfast.yaml` */
export function workingFolder(service: Service, folder: string): string {
  return resolve(folder, machineWorkingDir(service) ?? '.');
}
