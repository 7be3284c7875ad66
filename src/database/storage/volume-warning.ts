import type { VolumeUsage } from '../server/diagnosis.ts';

const WARN_AT_PERCENT = 80;
/** A volume that may grow does so before there is anything to warn of. */
const GROW_AT_PERCENT = 75;
const ADVICE = 'free some space, or on a cluster raise database.storage or database.maxStorage';

/** Returns a warning if the volume is filling up. The percentage is the one that `df` shows. Pure. */
export function volumeWarnings(volume: VolumeUsage | undefined): string[] {
  if (volume === undefined) return [];
  const percent = percentUsed(volume);
  if (!(percent >= WARN_AT_PERCENT)) return [];
  return [`its volume is ${percent} % full, and writes stop when it is full: ${ADVICE}`];
}

export function shouldGrow(volume: VolumeUsage): boolean {
  return percentUsed(volume) >= GROW_AT_PERCENT;
}

function percentUsed({ used, free }: VolumeUsage): number {
  return Math.ceil((100 * used) / (used + free));
}

/** Returns the likely cause of a server's failure, if its warnings say that its volume is full. */
export function fullVolume(server: string, warnings: readonly string[] = []): string | undefined {
  const isFull = warnings.some((text) => text.startsWith('its volume is 100 % full'));
  return isFull ? `the volume of ${server} is full: ${ADVICE}` : undefined;
}
