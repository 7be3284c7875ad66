/** Runs drills, and reports them. */
export {
  cleanUpDivergence,
  DIVERGENCE_DRILL,
  runDivergenceDrill,
} from '../src/drill/divergence/divergence-drill.ts';
export type { Drill } from '../src/drill/drills.ts';
export { hasPassed, jsonReport, textReport } from '../src/drill/report.ts';
export { RESTORE_DRILL, runRestoreDrill } from '../src/drill/restore-drill.ts';
export { availableDrills, clusterUndo, runDrills } from '../src/drill/run-drills.ts';
