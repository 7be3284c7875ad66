import { volumeProblem, type VolumeUsage } from '../programs/diagnosis.ts';

const WARN_AT_PERCENT = 80;
/** A volume that may grow does so before there is anything to warn of. */
const GROW_AT_PERCENT = 75;
const NO_ROOM = ', with almost no space left';
const ADVICE = 'free some space, or on a cluster raise database.storage or database.maxStorage';

/** Returns a warning if the volume is filling up. The percentage is the one that `df` shows. Pure. */
export function volumeWarnings(volume: VolumeUsage | undefined): string[] {
  if (volume === undefined) return [];
  const percent = percentUsed(volume);
  if (!(percent >= WARN_AT_PERCENT)) return [];
  // A server that has failed for lack of space frees its temporary files, so its volume is rarely at 100 %.
  const left = volumeProblem(volume) !== undefined ? NO_ROOM : '';
  return [`its volume is ${percent} % full${left}, and writes stop when it is full: ${ADVICE}`];
}

export function shouldGrow(volume: VolumeUsage): boolean {
  return percentUsed(volume) >= GROW_AT_PERCENT;
}

function percentUsed({ used, free }: VolumeUsage): number {
  return Math.ceil((100 * used) / (used + free));
}

/** Returns the likely cause of a server's failure, if its warnings say that its volume is full. */
export function fullVolume(server: string, warnings: readonly string[] = []): string | undefined {
  const isFull = warnings.some(
    (text) => text.includes(NO_ROOM) || text.startsWith('its volume is 100 % full'),
  );
  return isFull ? `the volume of ${server} is full: ${ADVICE}` : undefined;
}
