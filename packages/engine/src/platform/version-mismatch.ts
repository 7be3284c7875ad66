/** Detects and describes version differences between the CLI, the controller and the charts. Pure. */
import { compareVersions as compareSemVer, validate } from 'compare-versions';
import type { Build } from '@holdfast/base/processes';

/** Stands for the version of a controller that is too old to report one. */
export const UNREPORTED = 'of unknown version';

/** The oldest release whose running processes this one works with. Stored data of any release opens. */
export const OLDEST_RUNNING = '0.5.0';

/** What to do about an older one on a machine. */
export const UPGRADE_STEP = `on this machine, upgrade to Holdfast ${OLDEST_RUNNING} first with its holdfast up, or run holdfast down with the version that started the application`;

export function isTooOld(version: string): boolean {
  return compareVersions(version, OLDEST_RUNNING) < 0;
}

export interface VersionMismatch {
  /** A sentence that names each component and its version. */
  readonly found: string;
  readonly remedy: string;
  /** The controller cannot be upgraded in place by this version. */
  readonly isTooOld: boolean;
}

export interface ControllerMismatch extends VersionMismatch {
  /** `up` replaces every controller that is neither newer nor too old. */
  readonly isNewer: boolean;
}

/**
 * Compares the CLI with the controller on a machine.
 * @param controller undefined if the controller reports no version
 */
export function controllerMismatch(
  cli: Build,
  controller: Build | undefined,
): ControllerMismatch | undefined {
  if (controller?.version === cli.version && controller.code === cli.code) return undefined;
  const name = ({ version, code }: Build): string =>
    controller?.version === cli.version ? `${version} (code ${code})` : version;
  const theirs = controller === undefined ? UNREPORTED : name(controller);
  const isNewer = controller !== undefined && compareVersions(controller.version, cli.version) > 0;
  const found = `the running controller is Holdfast ${theirs}, and this CLI is ${name(cli)}`;
  if (isNewer) return { found, remedy: `install Holdfast ${theirs}`, isNewer, isTooOld: false };
  if (isTooOld(controller?.version ?? UNREPORTED))
    return { found, remedy: UPGRADE_STEP, isNewer, isTooOld: true };
  const remedy = 'holdfast up replaces the controller on this machine and keeps every session';
  return { found, remedy, isNewer, isTooOld: false };
}

/** A component is absent when its version cannot be determined. */
export interface ClusterVersions {
  readonly cli: string;
  readonly controller?: string;
  readonly chart?: string;
  readonly appChart?: string;
}

export function describeVersions({ cli, controller, chart, appChart }: ClusterVersions): string {
  const parts = { CLI: cli, controller, 'chart holdfast': chart, 'chart app': appChart };
  return Object.entries(parts)
    .flatMap(([part, version]) => (version === undefined ? [] : [`${part} ${version}`]))
    .join(', ');
}

export function clusterMismatch(versions: ClusterVersions): VersionMismatch | undefined {
  const { cli, controller, chart, appChart } = versions;
  const found = `versions of Holdfast differ: ${describeVersions(versions)}`;
  if (controller !== undefined && isTooOld(controller)) {
    const remedy = `upgrade the controller to ${OLDEST_RUNNING} first, with holdfast deploy --registry or helm upgrade of that version, and wait until every App is ready`;
    return { found, remedy, isTooOld: true };
  }
  const known = [cli, controller, chart, appChart].filter((version) => version !== undefined);
  const newest = known.toSorted(compareVersions).at(-1) ?? cli;
  const isBehind = (version = newest): boolean => compareVersions(version, newest) < 0;
  const steps = [
    ...(isBehind(cli) ? [`install the CLI ${newest}`] : []),
    ...(isBehind(controller) || isBehind(chart)
      ? [`helm upgrade holdfast to the chart and images ${newest}`]
      : []),
    ...(isBehind(appChart) ? [`helm upgrade the application to the chart app ${newest}`] : []),
  ];
  if (steps.length === 0) return undefined;
  return { found, remedy: steps.join(', and '), isTooOld: false };
}

/**
 * Compares in SemVer order, and is negative when `a` is older. A pre-release precedes its release, and build metadata
 * is ignored. What is not a version, such as a label that was edited, is older than every release.
 */
export function compareVersions(a: string, b: string): number {
  return compareSemVer(validate(a) ? a : '0', validate(b) ? b : '0');
}
