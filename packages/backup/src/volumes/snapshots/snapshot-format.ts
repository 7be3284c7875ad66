/** The names and contents of the objects that hold volumes. docs/internals/backup-format.md describes them. Pure. */
import * as z from 'zod';
import { compactTime, volumeCheckSchema } from '../../archive/format.ts';

export const SNAPSHOTS = 'snapshots';
export const CHUNKS = 'chunks';
export const CHUNK_BYTES: number = 4 * 1024 ** 2;
export const CHUNK_ID = /^[0-9a-f]{40}$/;

/** `stamp` is a digest of what a scan tells about the piece's files. */
const pieceSchema = z.object({ chunk: z.string(), sha256: z.string(), stamp: z.string().optional() });
export type StoredPiece = z.infer<typeof pieceSchema>;

/** It is written last, when the archive has everything that it names. */
export const snapshotSchema = z.object({
  volume: z.string(),
  /** It has every write before this time. */
  startedAt: z.number(),
  time: z.number(),
  files: z.int(),
  bytes: z.int(),
  /** The pieces of its listing. */
  listing: z.array(pieceSchema),
  /** It tells whether its chunks are encrypted to the same keys as those of another snapshot. */
  keys: z.string(),
  /** The first user other than root who owns a file. */
  owner: z.int().optional(),
  /** The number of files that kept changing while they were read, and of those that could not be read. */
  changing: z.int(),
  unreadable: z.int(),
  /** A restore has put these files in place, so they do not continue the snapshot before. */
  restored: z.literal(true).optional(),
  /** Until when the volume was still as an earlier snapshot has it. */
  previous: volumeCheckSchema.optional(),
  /** By how many ms the wall clock, which gives files their times, was ahead of the archive's. */
  clockOffset: z.number().optional(),
  /** Nothing but a change has prompted it, so retention may thin it out. */
  continuous: z.boolean().optional(),
  /** It repeats the last snapshot of a volume that is no longer backed up. */
  retired: z.boolean().optional(),
});
export type Snapshot = z.infer<typeof snapshotSchema>;

/** What the name of a snapshot's note says. */
export type SnapshotRef = Pick<Snapshot, 'volume' | 'time'>;

export function snapshotName({ time, volume }: SnapshotRef): string {
  return `${SNAPSHOTS}/${compactTime(time)}-${volume}.json`;
}

/** @returns undefined for a name that is not Holdfast's */
export function snapshotIn(name: string): SnapshotRef | undefined {
  const [, year, month, day, hour, minute, second, volume] =
    /^snapshots\/(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)([\d.]{6})Z-([-a-z0-9.]+)\.json$/.exec(name) ?? [];
  const time = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
  return volume === undefined || Number.isNaN(time) ? undefined : { volume, time };
}

export function chunkName(id: string): string {
  return `${CHUNKS}/${id.slice(0, 2)}/${id}`;
}
