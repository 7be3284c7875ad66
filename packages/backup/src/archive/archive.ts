/**
 * Reads and writes an archive. Its log is one numbered row of entries, each of which names the one before. An entry is created only
 * if its number is free, so two writers cannot both continue it.
 */
import { buffer } from 'node:stream/consumers';
import type * as z from 'zod';
import { messageOf, OperationError, UserError } from '@holdfast/base';
import { ByteReader, tapped } from '@holdfast/base/files';
import type { ObjectStore } from '../store/object-store.ts';
import { stateSchema, type ApplicationState } from './application-state.ts';
import { ArchiveClock } from './archive-clock.ts';
import {
  baseSchema,
  decodeNote,
  encodeNote,
  entryName,
  FORMAT_VERSION,
  headerSchema,
  MANIFEST,
  manifestSchema,
  mergedName,
  numberIn,
  rangeOf,
  type Base,
  type EntryHeader,
} from './format.ts';
import type { ArchiveKeys } from './keys.ts';
import { compressed, damageBehind, decompressed, decrypted, encrypted, WrongKey } from './sealing.ts';
import { StoredEntries } from './stored-entries.ts';

export type Entry = EntryHeader & { readonly digest: string };

type Bytes = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/** An object is missing, or is not what was written. */
export class DamagedArchive extends OperationError {
  /** Its name in the archive, if it is known. */
  readonly object: string;

  constructor(message: string, object = '') {
    super(message);
    this.object = object;
  }
}

export function unlessDamaged(error: unknown): undefined {
  if (error instanceof DamagedArchive) return undefined;
  throw error;
}

/** The header is in a frame that zstd skips (RFC 8878, 3.1.2), so that an entry decompresses to a plain binary log. */
const SKIPPABLE_FRAME = 0x184d2a50;
const FRAME_HEADER_BYTES = 8;
const MAX_HEADER_BYTES = 16 * 1024 ** 2;

export class Archive {
  readonly store: ObjectStore;
  readonly keys: ArchiveKeys;
  /** It has the archive's time once `head` has been called. */
  readonly clock: ArchiveClock;
  /** The names of holes that could not be recorded in the store. */
  readonly foundHoles: Set<string> = new Set();
  /** When each hold was first seen. */
  readonly seenHolds: Map<string, number> = new Map();
  /** It throws to keep a note from being written. */
  beforeNote: ((name: string) => Promise<void>) | undefined;
  /** Notes never change, so each is read once. */
  readonly #bases = new Map<string, Base | void>();
  readonly #entries: StoredEntries;

  constructor(store: ObjectStore, keys: ArchiveKeys, clock: ArchiveClock = new ArchiveClock()) {
    this.store = store;
    this.keys = keys;
    this.clock = clock;
    this.#entries = new StoredEntries(store);
  }

  /**
   * Returns the name of the application whose archive this is, or undefined if its manifest is missing or damaged.
   * @throws UserError for a format that this version does not know
   */
  async app(): Promise<string | undefined> {
    const manifest = await this.note(MANIFEST, manifestSchema).catch(unlessDamaged);
    if (manifest === undefined || manifest.format <= FORMAT_VERSION) return manifest?.app;
    throw new UserError(
      `${this.store.location} has format version ${manifest.format}, and this Holdfast knows ${FORMAT_VERSION}. Upgrade Holdfast`,
    );
  }

  /**
   * Creates the archive if it is missing.
   * @throws UserError if it is another application's, or the store could not keep two writers apart
   */
  async prepare(app: string): Promise<void> {
    const { location } = this.store;
    const found = await this.app();
    if (found !== undefined && found !== app)
      throw new UserError(
        `${location} has the backups of the application "${found}". Give this one its own path in backup.to`,
      );
    const manifest = { format: FORMAT_VERSION, app };
    if (found === undefined && !(await this.createNote(MANIFEST, manifest))) {
      await this.store.remove(MANIFEST);
      await this.createNote(MANIFEST, manifest);
    }
    if (await this.createNote(MANIFEST, manifest))
      throw new UserError(
        `${location} ignores conditional writes (If-None-Match), so two installations could overwrite each other's backups. Use a store that supports them, or gs:// for Google Cloud Storage`,
      );
  }

  /**
   * Keeps an older Holdfast from opening the archive, because it would take merged entries for missing ones. A store cannot replace
   * an object, so an interrupted call may leave no manifest, which the next call creates.
   */
  async upgradeFormat(app: string): Promise<void> {
    const manifest = await this.note(MANIFEST, manifestSchema).catch(unlessDamaged);
    if (manifest !== undefined && manifest.format >= FORMAT_VERSION) return;
    await this.store.remove(MANIFEST);
    if (!(await this.createNote(MANIFEST, { format: FORMAT_VERSION, app })))
      throw new OperationError(`another process has created ${MANIFEST} meanwhile`);
  }

  async createNote(name: string, value: object, signal?: AbortSignal): Promise<boolean> {
    await this.beforeNote?.(name);
    return this.store.create(name, Buffer.from(encodeNote(value)), { signal });
  }

  async note<Value>(name: string, schema: z.ZodType<Value>): Promise<Value | undefined> {
    const stored = await this.store.read(name);
    if (stored === undefined) return undefined;
    const value = decodeNote((await buffer(stored)).toString(), schema);
    if (value === undefined) throw this.damaged(name, 'is truncated or altered');
    return value;
  }

  /** Returns the base backups, oldest first. One whose note is damaged does not count. */
  async bases(onDamage?: (error: DamagedArchive) => void): Promise<Base[]> {
    const bases: (Base | void)[] = [];
    const skip = (error: unknown): void => {
      if (!(error instanceof DamagedArchive)) throw error;
      onDamage?.(error);
    };
    for await (const name of this.store.list('base'))
      if (name.endsWith('.json')) {
        const base = this.#bases.get(name) ?? (await this.note(name, baseSchema).catch(skip));
        bases.push(base);
        this.#bases.set(name, base);
      }
    return bases
      .filter((base) => base !== undefined)
      .toSorted((a, b) => a.entry - b.entry || a.time - b.time);
  }

  /** Returns the number of the oldest entry that retention has left. */
  async firstNumber(): Promise<number | undefined> {
    const firstIn = async (folder: string): Promise<number[]> => {
      for await (const name of this.store.list(folder)) if (numberIn(name) > 0) return [numberIn(name)];
      return [];
    };
    // In this order, a merge that runs meanwhile hides nothing.
    const found = [...(await firstIn('log')), ...(await firstIn('merged'))];
    return found.length === 0 ? undefined : Math.min(...found);
  }

  /** Returns the number of the last entry, or 0. It lists only the entries since the last base backup. */
  async lastNumber(): Promise<number> {
    let last = (await this.bases()).at(-1)?.entry ?? 0;
    for await (const name of this.store.list('log', entryName(last))) last = numberIn(name) || last;
    // The entries after the merged ones may be lost.
    for await (const name of this.store.list('merged', mergedName(last).replace(/\..*/, '')))
      last = Math.max(last, rangeOf(numberIn(name)).last || 0);
    return last;
  }

  /** Returns the last entry that can be read, or undefined if there is none. */
  async head(onDamage?: (error: DamagedArchive) => void): Promise<Entry | undefined> {
    const [first = Infinity, last] = await Promise.all([this.firstNumber(), this.lastNumber()]);
    for (let number = last; number >= first; number -= 1)
      try {
        const head = await this.header(number);
        this.clock.continueAfter(head);
        return head;
      } catch (error) {
        if (!(error instanceof DamagedArchive) || onDamage === undefined) throw error;
        onDamage(error);
      }
    return undefined;
  }

  /** @throws DamagedArchive or WrongKey */
  async header(number: number): Promise<Entry> {
    const { entry, close } = await this.open(number);
    await close();
    return entry;
  }

  /** Opens an entry. The caller must read its log to the end, or close it. */
  async open(
    number: number,
  ): Promise<{ entry: Entry; log: AsyncIterable<Buffer>; close: () => Promise<void> }> {
    const name = entryName(number);
    const reader = new ByteReader(this.opened(name));
    const close = (): Promise<void> => reader.close();
    const frame = await reader.take(FRAME_HEADER_BYTES);
    const size =
      frame.length === FRAME_HEADER_BYTES && frame.readUInt32LE() === SKIPPABLE_FRAME
        ? frame.readUInt32LE(4)
        : 0;
    const entry = decodeNote((await reader.take(Math.min(size, MAX_HEADER_BYTES))).toString(), headerSchema);
    if (entry?.number === number) return { entry, log: this.#logOf(entry, reader), close };
    await close();
    throw this.damaged(
      name,
      entry === undefined ? 'is truncated or altered' : `has the content of entry ${entry.number}`,
    );
  }

  async *#logOf({ number, log }: Entry, reader: ByteReader): AsyncGenerator<Buffer, void> {
    let bytes = 0;
    try {
      if (log !== undefined) yield* tapped(decompressed(reader.rest()), ({ length }) => (bytes += length));
    } catch (error) {
      const damage = damageBehind(error);
      throw damage === undefined ? error : this.damaged(entryName(number), damage);
    } finally {
      await reader.close();
    }
    if (bytes !== (log?.bytes ?? 0)) throw this.damaged(entryName(number), 'is truncated');
  }

  /**
   * Writes an entry. A request whose response was lost may be repeated.
   * @returns undefined if another entry has that number
   */
  async append(header: EntryHeader, log: Bytes = []): Promise<Entry | undefined> {
    const note = encodeNote(header);
    const frame = Buffer.alloc(FRAME_HEADER_BYTES);
    frame.writeUInt32LE(SKIPPABLE_FRAME);
    frame.writeUInt32LE(Buffer.byteLength(note), 4);
    const content = async function* (): AsyncGenerator<Uint8Array, void> {
      yield Buffer.concat([frame, Buffer.from(note)]);
      if (header.log !== undefined) yield* compressed(log);
    };
    const entry = decodeNote(note, headerSchema);
    const { number, opens } = header;
    const isCreated = await this.store.create(entryName(number), this.sealed(content()));
    // A merge frees names, but of those only a process's first entry can have one. See merge-log.ts.
    if (opens === true && (await this.store.has(mergedName(number)))) {
      if (isCreated) await this.store.remove(entryName(number));
      return undefined;
    }
    return isCreated || (await this.header(number)).digest === entry?.digest ? entry : undefined;
  }

  /** Encrypts data if the user has asked for that. */
  sealed(content: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    return this.keys.recipients.length === 0 ? content : encrypted(content, this.keys);
  }

  /**
   * Streams an object, decrypted.
   * @param onStored sees the bytes as they are stored
   * @throws DamagedArchive or WrongKey
   */
  async *opened(name: string, onStored?: (chunk: Uint8Array) => void): AsyncGenerator<Uint8Array, void> {
    const isEntry = name.startsWith('log/');
    const stored = await (isEntry ? this.#entries.read(numberIn(name)) : this.store.read(name));
    if (stored === undefined) throw await this.#missing(name, isEntry);
    let readFailure: unknown;
    const read = async function* (): AsyncGenerator<Uint8Array, void> {
      try {
        yield* tapped(stored, onStored);
      } catch (error) {
        readFailure = error;
        throw error;
      }
    };
    const source = read();
    try {
      yield* decrypted(source, this.keys);
    } catch (error) {
      if (error instanceof WrongKey)
        throw new WrongKey(`${this.store.location}/${name} is encrypted with another key`);
      if (readFailure !== undefined)
        throw new OperationError(`${name} could not be read`, { cause: readFailure });
      throw this.damaged(name, `is truncated or altered (${messageOf(error)})`);
    } finally {
      void source.return().catch(() => undefined);
    }
  }

  async #missing(name: string, isEntry: boolean): Promise<DamagedArchive> {
    const merged = mergedName(numberIn(name));
    const isMerged = isEntry && (await this.store.has(merged));
    return this.damaged(name, isMerged ? `is missing, because ${merged} is damaged` : 'is missing');
  }

  async writeState(name: string, state: ApplicationState): Promise<void> {
    await this.store.create(name, encrypted(compressed([Buffer.from(encodeNote(state))]), this.keys));
  }

  async readState(name: string): Promise<ApplicationState> {
    const state = decodeNote((await buffer(decompressed(this.opened(name)))).toString(), stateSchema);
    if (state === undefined) throw this.damaged(name, 'is truncated or altered');
    return state;
  }

  damaged(name: string, what: string): DamagedArchive {
    return new DamagedArchive(`${this.store.location}/${name} ${what}`, name);
  }
}
