/** Runs drills on a running application, on either platform. */
import { messageOf } from '@holdfast/base';
import { onPlatform, type Target } from '@holdfast/client';
import type * as ClusterUndo from './kubernetes/undo.ts';
import { drillsOn, type Drill } from './drills.ts';
import type { DrillSettings } from './environment.ts';
import { runOneDrill } from './one-drill.ts';
import { hasPassed, type DrillReport } from './report.ts';
import { runInSequence, type DrillsResult } from './sequence.ts';

export function availableDrills(target: Target): readonly Drill[] {
  return onPlatform(target, { machine: () => drillsOn('machine'), cluster: () => drillsOn('cluster') });
}

/** @param onReport receives each drill's report as soon as it is known */
export async function runDrills(
  target: Target,
  drills: readonly Drill[],
  { onReport, ...settings }: DrillSettings & { readonly onReport: (report: DrillReport) => void },
): Promise<DrillsResult> {
  const { withEnvironment } = await onPlatform(target, {
    machine: () => import('./machine/environment.ts'),
    cluster: () => import('./kubernetes/environment.ts'),
  });
  let result: DrillsResult | undefined;
  try {
    return await withEnvironment(target, settings, async (environment) => {
      const run = async (drill: Drill): Promise<DrillReport> => {
        const report = await runOneDrill(drill, environment);
        onReport(report);
        return report;
      };
      return (result = await runInSequence(drills, run, target.notify));
    });
  } catch (error) {
    // The virtual users cannot be removed from a database that has not recovered. That must not hide the report.
    if (result === undefined || result.shown.every(hasPassed)) throw error;
    target.notify(messageOf(error));
    return result;
  }
}

/** Loads the commands that undo the faults which only a cluster has. */
export function clusterUndo(): Promise<typeof ClusterUndo> {
  return import('./kubernetes/undo.ts');
}
