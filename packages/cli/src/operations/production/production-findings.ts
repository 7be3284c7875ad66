/** The checks of `doctor --production`. */
import { onPlatform, platformOf, targetFlags, type Finding, type Target } from '@holdfast/client';
import { loadApp } from '@holdfast/spec/parse';
import { productionChecklist, type ChecklistItem } from './checklist.ts';
import { fileLines, type FileLines } from './file-lines.ts';

const KEY = 'backup key';

export interface ProductionReport {
  readonly findings: readonly Finding[];
  /** What the file lacks, for all findings together. */
  readonly add: readonly FileLines[];
}

function withoutSettings(item: ChecklistItem): Finding {
  const { settings: _, ...finding } = item;
  return finding;
}

/**
 * Runs the usual checks, and then goes through the checklist.
 * @throws UserError when there is no valid file
 */
export async function productionReport(target: Target): Promise<ProductionReport> {
  const { app, spec } = await loadApp(target.app, target.cwd, target.values);
  const isCluster = await onPlatform(target, { machine: async () => false, cluster: async () => true });
  const items = productionChecklist(app, { isCluster, flags: targetFlags(target) });
  // The checklist says more about the backup. A key that exists only in the installation is lost with it.
  const usual = (await platformOf(target).diagnose(target))
    .filter(({ check }) => check !== 'backup')
    .map((one) => (one.check === KEY && one.warning === true ? { ...one, ok: false, warning: false } : one));
  const isKeyUnknown = app.backup?.encrypt.length === 0 && usual.every(({ check }) => check !== KEY);
  const found = 'not checked, because it does not exist yet or you may not read it';
  const key = isKeyUnknown
    ? [{ check: KEY, ok: true, warning: true, found, remedy: 'check again once the application runs' }]
    : [];
  return {
    findings: [...usual, ...key, ...items.map(withoutSettings)],
    add: fileLines(
      items.flatMap(({ settings = [] }) => settings),
      spec,
    ),
  };
}
