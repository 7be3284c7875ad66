/** Installs, downloads and compiles what test files need, before the first of them starts. */
import { join } from 'node:path';
import { ROOT } from '../../scripts/packages.ts';
import { installPrograms, installWordpress, run } from '../../scripts/set-up.ts';
import { fetchDrivers } from '../../e2e/machine/drivers/drivers.ts';
import { clientTestProgram } from '@holdfast/sql-proxy/testing/client-test-program';
import { fetchPrograms } from '../cluster/programs.ts';
import { queuePackages } from '../../e2e/machine/example/downloads.ts';
import { fetchPrometheus } from '@holdfast/kubernetes/testing/prometheus';
import { debian13, secondMariadb } from '@holdfast/testing/second-mariadb';
import { compile } from './compiled.ts';
import { downloadsOf, type Downloads } from './downloads.ts';
import { textOf } from './records.ts';
import { makeServerData } from './server-data.ts';
import { needOfAll } from './test-files.ts';

/** Installs Debian's programs. Even unit tests run some of them, so this precedes every test. */
export function installFor(files: readonly string[]): void {
  installPrograms(true, downloadsFor(files).calls('secondMariadb'));
  if (files.includes('e2e/machine/operations/import-wordpress.soak.ts')) installWordpress();
}

/**
 * Downloads and compiles what the integration tests need. It takes minutes the first time, and needs `installFor`.
 * @returns the variables that tell the tests where the results are
 */
export async function prepare(
  files: readonly string[],
  isSoak: boolean,
  signal: AbortSignal,
): Promise<Record<string, string>> {
  const need = needOfAll(files);
  if (need === 'packages') return {};
  const { programs, calls } = downloadsFor(files);
  if (need !== 'programs') run(join(ROOT, 'test', 'cluster', 'prepare'), []);
  const [compiled, data] = await Promise.all([
    compile(),
    makeServerData(ROOT, signal),
    calls('secondMariadb') && secondMariadb(),
    (calls('newerMariadb') || files.includes('packages/router/test/newer-haproxy.soak.ts')) && debian13(),
    calls('queuePackages') && queuePackages(),
    calls('clientTestProgram') && clientTestProgram(),
    isSoak && calls('allDrivers') && fetchDrivers(),
    fetchPrometheus(files),
    fetchPrograms(programs),
  ]);
  return { HOLDFAST_TEST_COMPILED: compiled, HOLDFAST_TEST_DATA: data, HOLDFAST_OFFLINE: '1' };
}

function downloadsFor(files: readonly string[]): Downloads {
  return downloadsOf(files, (file) => textOf(join(ROOT, file)));
}
