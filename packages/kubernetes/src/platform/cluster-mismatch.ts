/** Describes a difference between the versions of the CLI, the controller and the charts. Pure. */
import { compareVersions, isTooOld, OLDEST_RUNNING, type VersionMismatch } from '@holdfast/engine/status';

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
