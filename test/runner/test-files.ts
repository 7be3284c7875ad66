/** Finds and filters test files, and says what each needs. Paths are relative to the repository. */
import { globSync } from 'node:fs';
import { ROOT, WORKSPACES } from '../../scripts/packages.ts';

/** The prerequisites of a file, in increasing order. Each includes those before it. */
export const NEEDS = ['packages', 'programs', 'helm', 'cluster'] as const;
export type Need = (typeof NEEDS)[number];

const FOLDERS: readonly (readonly [folder: RegExp, need: Need])[] = [
  [/^(e2e\/kubernetes|test\/cluster)\//, 'cluster'],
  [/^packages\/kubernetes\/test\/(charts|api-server)\//, 'helm'],
  [/^(e2e|packages\/[^/]+\/test)\//, 'programs'],
];

/** Tests beside the sources, and those of the examples and the repository, only compute or write a file. */
export function needOf(file: string): Need {
  return FOLDERS.find(([folder]) => folder.test(file))?.[1] ?? 'packages';
}

/** Returns the prerequisite that covers all of these files. */
export function needOfAll(files: readonly string[]): Need {
  return NEEDS.findLast((need) => files.some((file) => needOf(file) === need)) ?? 'packages';
}

/** Returns whether a file holds tests. Those that only the gate runs are called `x.soak.ts`. */
export function isTestFile(file: string, isSoak: boolean): boolean {
  return (isSoak ? /\.(test|soak)\.ts$/ : /\.test\.ts$/).test(file);
}

export function testFiles(isSoak: boolean): string[] {
  const exclude = ['**/node_modules/**'];
  return globSync('{packages,e2e,examples,test,bench}/**/*.ts', { cwd: ROOT, exclude })
    .filter((file) => isTestFile(file, isSoak))
    .toSorted();
}

/**
 * Returns the files that the names select, in the order of the names, or all files when there is none.
 * @param names each is a package, such as `router`, or else a part of a path
 */
export function matching(files: readonly string[], names: readonly string[]): string[] {
  const selectedBy = (name: string): string[] => {
    const isPackage = WORKSPACES.some(({ folder }) => folder === `packages/${name}`);
    const part = isPackage ? `packages/${name}/` : name.replace(/^\.\//, '');
    return files.filter((file) => file.includes(part));
  };
  return [...new Set(names.length === 0 ? files : names.flatMap(selectedBy))];
}

/**
 * These run with no other file beside them, because on two cores they then miss their time limits, or make the others miss theirs. The
 * first five apply heavy load, and the next two start the whole example with two clones and a base backup.
 */
export const EXCLUSIVE: readonly string[] = [
  'e2e/machine/example/thousand-members.soak.ts',
  'e2e/machine/handoff/drill.soak.ts',
  'e2e/machine/server-dependent/busy-donor.soak.ts',
  'e2e/machine/drivers/drivers.soak.ts',
  // After a freeze, the instances need spare CPU to work off the queued requests before those time out.
  'e2e/machine/services/drills.soak.ts',
  'e2e/machine/dashboard/example.soak.ts',
  'e2e/machine/metrics/scrape.soak.ts',
  // These count failed requests or missed deadlines, which a second cluster on the same two cores would cause.
  ...'example services database backups cloud lost-node control-nodes keycloak'
    .split(' ')
    .map((name) => `e2e/kubernetes/${name}.soak.ts`),
];

/** These run no controllers, agents or routers, which use CPU time even while they wait. */
const WITHOUT_POLLING = /\/(simulation|charts|migrator|kube|fake-api)\//;

/** The longest files go first, so that none is left to run alone at the end. Those that poll least precede them, to run beside the cluster. */
export function inStartOrder(files: readonly string[], secondsOf: (file: string) => number): string[] {
  const polls = (file: string): number => Number(!WITHOUT_POLLING.test(file));
  return files.toSorted((a, b) => polls(a) - polls(b) || secondsOf(b) - secondsOf(a));
}
