/** Decides from the packages' dependencies which of the repository's files can change a test's result. Pure. */
import { basename } from 'node:path';
import { isProductFile, workspaceOf, WORKSPACES } from '../../../scripts/packages.ts';
import { testCodeOf, type Read } from '../test-code.ts';
import { isTestFile, needOf } from '../test-files.ts';

/** A test that uses one of these helpers runs the whole program. */
const RUNS_PROGRAM = ['packages/testing/src/programs.ts', 'test/cluster/images.ts'];
/** The program loads these only for a cluster. */
const CLUSTER_PACKAGES = ['@holdfast/kubernetes', '@holdfast/kube'];

function withDependencies(names: Iterable<string>): Set<string> {
  const found = new Set(names);
  for (const name of found)
    for (const dependency of WORKSPACES.find((one) => one.name === name)?.dependencies ?? [])
      found.add(dependency);
  return found;
}

/** Returns whether a file can change the test's result. Other tests, and pages that it does not name, cannot. */
export function inputsOf(test: string, read: Read): (file: string) => boolean {
  const { files, imported, text } = testCodeOf([test], read);
  const packages = withDependencies([...imported].flatMap((file) => workspaceOf(file)?.name ?? []));
  const runsProgram = RUNS_PROGRAM.some((file) => files.has(file)) || text.includes('bin/holdfast.js');
  const usesCluster = needOf(test) !== 'programs' || /--context|@holdfast\/kube/.test(text);
  if (runsProgram) {
    for (const name of withDependencies(['@holdfast/cli']))
      if (usesCluster || !CLUSTER_PACKAGES.includes(name)) packages.add(name);
  }
  const helpersWorkspaces = new Set([...files].map(workspaceOf));

  return (file) => {
    if (files.has(file)) return true;
    if (isTestFile(file, true)) return false;
    if (file.endsWith('.md')) return text.includes(`${basename(file)}'`);
    const workspace = workspaceOf(file);
    if (workspace === undefined) return isSharedInput(file, runsProgram, usesCluster);
    if (isProductFile(file)) return packages.has(workspace.name);
    // Tests find fixtures and data by computed paths, so all of them count.
    return (
      helpersWorkspaces.has(workspace) && (!file.endsWith('.ts') || /\/(fixtures|variants)\//.test(file))
    );
  };
}

/** @param file one outside the workspaces */
function isSharedInput(file: string, runsProgram: boolean, usesCluster: boolean): boolean {
  if (/^(charts|images|test\/cluster)\//.test(file)) return usesCluster;
  if (/^(bin\/|examples\/|scripts\/bundle)/.test(file)) return runsProgram;
  return file === 'package-lock.json';
}
