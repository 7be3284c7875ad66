/** The upgrade steps that `doctor` names. */
export { upgradeFindings, type OldProxy, type UpgradeFacts } from '../src/upgrade-steps.ts';
