/** Describes a difference between the versions of the CLI and of a machine's controller. Pure. */
import type { Build } from '@holdfast/base/processes';
import {
  compareVersions,
  isTooOld,
  OLDEST_RUNNING,
  UNREPORTED,
  type VersionMismatch,
} from '@holdfast/engine/status';

/** What to do about a controller that is older than `OLDEST_RUNNING`. */
export const UPGRADE_STEP = `on this machine, upgrade to Holdfast ${OLDEST_RUNNING} first with its holdfast up, or run holdfast down with the version that started the application`;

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
