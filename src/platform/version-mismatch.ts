/** Detects and describes version differences between the CLI, the controller and the charts. Pure. */
import type { Build } from '../base/own-build.ts';

/** The releases before 0.3.0 don't report a version, and their charts and images are all tagged 0.1.0. */
export const UNREPORTED = '0.1.0 or 0.2.0';

export interface VersionMismatch {
  /** A sentence that names each component and its version. */
  readonly found: string;
  readonly remedy: string;
}

export interface ControllerMismatch extends VersionMismatch {
  /** `up` replaces every controller that is not newer. */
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
  return {
    found: `the running controller is Holdfast ${theirs}, and this CLI is ${name(cli)}`,
    remedy: isNewer
      ? `install Holdfast ${theirs}`
      : 'holdfast up replaces the controller on this machine and keeps every session',
    isNewer,
  };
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
  return {
    found: `versions of Holdfast differ: ${describeVersions(versions)}`,
    remedy: steps.join(', and '),
  };
}

/**
 * Compares in SemVer order, and is negative when `a` is older. A pre-release precedes its release, and build metadata
 * is ignored.
 */
export function compareVersions(a: string, b: string): number {
  const [left, right] = [fields(a), fields(b)];
  return natural(left.release, right.release) || natural(left.pre, right.pre);
}

function fields(version: string): { release: string; pre: string } {
  const [, release = '', pre] = /^([\d.]*)(?:-([^+]*))?/.exec(version) ?? [];
  return { release, pre: pre === undefined ? '1' : `0.${pre}` };
}

function natural(a: string, b: string): number {
  return a.localeCompare(b, 'en', { numeric: true });
}
