/** The names and contents of an archive's objects. docs/internals/backup-format.md describes them. Pure. */
import * as z from 'zod';
import { orUndefined, sha256 } from '@holdfast/base';

export const FORMAT_VERSION = 2;
export const MANIFEST = 'archive.json';
/** A folder gets this many entries, because file systems slow down with millions. */
const ENTRIES_PER_FOLDER = 10_000;

/** A merged object has this many entries. */
export const RANGE_ENTRIES = 500;

export const manifestSchema = z.object({ format: z.int(), app: z.string() });

/** A state of the database. Sequence numbers are unique within a segment. */
export const pointSchema = z.object({ segment: z.int(), entry: z.int(), sequence: z.int() });
export type Point = z.infer<typeof pointSchema>;

const position = z.object({ gtid: z.string(), print: z.string() });

/** The volume's snapshot of the time `snapshot` has every write to it before `until`. */
export const volumeCheckSchema = z.object({ snapshot: z.number(), until: z.number() });
export type VolumeCheck = z.infer<typeof volumeCheckSchema>;

/** The server's variables that shape a replay, as far as they differ from MariaDB's defaults. */
const settings = z.record(z.string(), z.string()).readonly();

export const headerSchema = z.object({
  number: z.int(),
  /** The digest of the previous entry's header. */
  previous: z.string(),
  /** The installation that wrote it. */
  writer: z.string(),
  /** It tells that installation from its clones. */
  token: z.string().optional(),
  /** The user has taken the archive over, so it may go on with a database that has another history. */
  forced: z.boolean().optional(),
  /** The number of the entry that began its segment, which is a run of transactions without a gap. */
  segment: z.int(),
  /** The archive has every write of the application up to this archive time. */
  time: z.number(),
  /** The writer's boot, the archive time at which it began, and the jumps of its clock. */
  clock: z
    .object({
      boot: z.string(),
      origin: z.number(),
      jumps: z.array(z.tuple([z.number(), z.number()]).readonly()).readonly(),
    })
    .optional(),
  /**
   * Of all entries so far: the application's transactions, those in the migrations' journal, the ms in which nothing was
   * archived, and the last entry that may have a ledger erasure. They spare a restore the later entries.
   */
  totals: z
    .object({
      writes: z.int(),
      migrations: z.int(),
      downtime: z.number(),
      erased: z.int(),
      /** The last entry whose replay may give another result, which therefore wants a base backup after it. */
      suspect: z.int().optional(),
      /** The last statement that is known to store values which depend on the server. */
      dependent: z.object({ entry: z.int(), time: z.number(), table: z.string() }).optional(),
    })
    .optional(),
  /** The server that the last transaction so far was read from, and the settings under which it was written. */
  server: z.string().optional(),
  settings: settings.optional(),
  /** The last transaction so far. */
  position,
  /** The object with the application's secrets and spec. */
  state: z.string().optional(),
  /** How recent each volume's last snapshot is known to be. A volume at rest gets no new one that could tell. */
  volumes: z.record(z.string(), volumeCheckSchema).optional(),
  /** The size of its binary log, and the last sequence number that was committed by each time. */
  log: z.object({ bytes: z.int(), marks: z.array(z.tuple([z.number(), z.int()])) }).optional(),
  /** A period in which it is not known when transactions of this entry committed. */
  untimed: z.tuple([z.number(), z.number()]).optional(),
  /** Only in a segment's first entry: the point that a restore went back to, or why transactions are missing before it. */
  from: pointSchema.optional(),
  gap: z.string().optional(),
  /** It is the first entry that a process has written since it opened the archive. */
  opens: z.boolean().optional(),
  /** Its writer has `backup.site`. */
  site: z
    .object({
      /** Where the primary site takes requests. */
      url: z.string().optional(),
      /** No site takes writes after this entry. Only a planned release has all of them before it. */
      released: z.enum(['planned', 'forced']).optional(),
      /** The request that a planned release grants. */
      request: z.string().optional(),
      /** A promoted site continues here, with exactly the data of `from`. */
      continues: z.boolean().optional(),
      /** The last request for a planned promotion that failed. */
      refused: z.object({ id: z.string(), reason: z.string() }).optional(),
    })
    .optional(),
});
export type EntryHeader = z.infer<typeof headerSchema>;

/** It is written last, when the backup is complete and the archive has its GTID. */
export const baseSchema = z.object({
  id: z.string(),
  startedAt: z.number(),
  time: z.number(),
  segment: z.int(),
  /** The archive's last entry when it began. Later transactions are in the entries after that one. */
  entry: z.int(),
  /** The archive's total downtime by then. */
  downtime: z.number().optional(),
  gtid: z.string(),
  /** The server that it was taken from, its settings, and the tables that it lacks in part or altogether. */
  server: z.string().optional(),
  settings: settings.optional(),
  omitted: z
    .array(z.object({ table: z.string(), database: z.string().optional(), cause: z.string() }))
    .readonly()
    .optional(),
  /** The size and the digest of the stored object. */
  bytes: z.int(),
  sha256: z.string(),
});
export type Base = z.infer<typeof baseSchema>;

export const verificationSchema = z.object({
  time: z.number(),
  tables: z.int(),
  /** The number of files in the volumes, if any are backed up. */
  files: z.int().optional(),
  problem: z.string().optional(),
  /** When a restore last equalled the live database. That is `time` if this one did. */
  verifiedAt: z.number().optional(),
});
export type Verification = z.infer<typeof verificationSchema>;

export function entryName(number: number): string {
  return `log/${padded(Math.floor(number / ENTRIES_PER_FOLDER), 6)}/${padded(number, 10)}`;
}

/** The numbers of the entries that are merged into one object. */
export type Range = Readonly<Record<'first' | 'last', number>>;

export function rangeOf(number: number): Range {
  const last = RANGE_ENTRIES * Math.max(1, Math.ceil(number / RANGE_ENTRIES));
  return { first: last - RANGE_ENTRIES + 1, last };
}

/** Returns the name of the merged object that would have an entry. */
export function mergedName(number: number): string {
  return `merged/${padded(rangeOf(number).first, 10)}.tar.zst`;
}

export function stateName(entry: number, digest: string): string {
  return `state/${padded(entry, 10)}-${digest}`;
}

export function restoreName(number: number): string {
  return `restore/${padded(number, 4)}.json`;
}

export function baseNames(id: string): Record<'note' | 'data', string> {
  return { note: `base/${id}.json`, data: `base/${id}.mbstream` };
}

/** Returns a time in a form that sorts and is safe in a name, such as `20261226T120000.123Z`. */
export function compactTime(ms: number): string {
  return new Date(ms).toISOString().replaceAll(/[-:]/g, '');
}

/** Returns the number that an object's own name begins with, or NaN for a name that is not Holdfast's. */
export function numberIn(name: string): number {
  return Number(/\/(\d+)(?:[-.][^/]*)?$/.exec(name)?.[1]);
}

function padded(number: number, digits: number): string {
  return String(number).padStart(digits, '0');
}

/** Returns one line of JSON that has its own digest, so that a changed byte is noticed. */
export function encodeNote(value: object): string {
  return `${JSON.stringify({ ...value, digest: sha256(JSON.stringify(value)) })}\n`;
}

/** @returns undefined if the text is damaged */
export function decodeNote<Value>(
  text: string,
  schema: z.ZodType<Value>,
): (Value & { readonly digest: string }) | undefined {
  return orUndefined(() => {
    const { digest, ...value } = JSON.parse(text) as { digest: unknown };
    return digest === sha256(JSON.stringify(value)) ? { ...schema.parse(value), digest } : undefined;
  });
}
