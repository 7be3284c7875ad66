/** Installs, downloads and compiles what test files need, before the first of them starts. */
import { join } from 'node:path';
import { installPrograms, installWordpress, root, run } from '../../scripts/set-up.js';
import { fetchDrivers } from '../database/drivers/drivers.ts';
import { fetchPrograms } from '../cluster/programs.ts';
import { queuePackages } from '../example/downloads.ts';
import { fetchPrometheus } from '../metrics/prometheus.ts';
import { debian13, secondMariadb } from '../support/second-mariadb.ts';
import { compile } from './compiled.ts';
import { downloadsOf } from './downloads.ts';
import { textOf } from './records.ts';
import { makeServerData } from './server-data.ts';
import { needOfAll } from './test-files.ts';

/** @returns the variables that tell the tests where the results are */
export async function prepare(
  files: readonly string[],
  isSoak: boolean,
  signal: AbortSignal,
): Promise<Record<string, string>> {
  const need = needOfAll(files);
  if (need === 'packages') return {};
  const { programs, calls } = downloadsOf(files, (file) => textOf(join(root, file)));
  const isOnTwo = calls('secondMariadb');
  installPrograms(true, isOnTwo);
  if (files.includes('test/machine/import-wordpress.soak.ts')) installWordpress();
  if (need !== 'programs') run(join(root, 'test', 'cluster', 'prepare'), []);
  const [compiled, data] = await Promise.all([
    compile(root),
    makeServerData(root, signal),
    isOnTwo && secondMariadb(),
    (calls('newerMariadb') || files.includes('test/routing/newer-haproxy.soak.ts')) && debian13(),
    calls('queuePackages') && queuePackages(),
    isSoak && calls('allDrivers') && fetchDrivers(),
    fetchPrometheus(files),
    fetchPrograms(programs),
  ]);
  return { HOLDFAST_TEST_COMPILED: compiled, HOLDFAST_TEST_DATA: data, HOLDFAST_OFFLINE: '1' };
}
