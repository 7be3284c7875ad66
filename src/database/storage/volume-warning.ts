import type { VolumeUsage } from '../server/diagnosis.ts';

const WARN_AT_PERCENT = 80;
const ADVICE = 'free some space, or on a cluster raise database.storage';

/** Returns a warning if the volume is filling up. The percentage is the one that `df` shows. Pure. */
export function volumeWarnings(volume: VolumeUsage | undefined): string[] {
  if (volume === undefined) return [];
  const percent = Math.ceil((100 * volume.used) / (volume.used + volume.free));
  if (!(percent >= WARN_AT_PERCENT)) return [];
  return [`its volume is ${percent} % full, and writes stop when it is full: ${ADVICE}`];
}

/** Returns the likely cause of a server's failure, if its warnings say that its volume is full. */
export function fullVolume(server: string, warnings: readonly string[] = []): string | undefined {
  const isFull = warnings.some((text) => text.startsWith('its volume is 100 % full'));
  return isFull ? `the volume of ${server} is full: ${ADVICE}` : undefined;
}
