/** What `volume import` and `export` ask of either platform: to run a command where a volume is mounted. */
import { UserError } from '@holdfast/base';
import { listed, printable } from '@holdfast/base/text';
import type { App, Volume } from '@holdfast/spec';
import type { ProgramStreams } from '../database/sql-access.ts';

export interface VolumeName {
  readonly volume: string;
  /** The number of the instance, for a volume with `perInstance`. */
  readonly instance?: number | undefined;
}

export interface VolumeCommand extends VolumeName {
  /** Returns the program and its arguments. */
  readonly command: (volumeFolder: string) => readonly string[];
  readonly streams: ProgramStreams;
}

/** @throws UserError if there is no such volume */
export function requireVolume({ volumes = [] }: App, { volume: name, instance }: VolumeName): Volume {
  const volume = volumes.find((one) => one.name === name);
  if (volume === undefined)
    throw new UserError(
      `there is no volume "${printable(name)}"; the application has ${listed(volumes.map((one) => one.name)) || 'none'}`,
    );
  if (volume.perInstance === (instance !== undefined)) return volume;
  throw new UserError(
    volume.perInstance
      ? `each instance has its own volume ${name}; choose one, as in --instance 1`
      : `all instances share the volume ${name}, so leave out --instance`,
  );
}
