/** The primary's view of which tables each server has, and which of them have yet to be compared. */
import { isDeepStrictEqual } from 'node:util';
import { sleep } from '@holdfast/base';
import type { MemberState } from '../cluster/member.ts';
import {
  areAlike,
  equalEntries,
  INHERITED,
  isNewChange,
  merged,
  pruned,
  sharedMarks,
  unverifiedFiles,
  withKnown,
  type Lineage,
} from './lineage.ts';
import type { OwnCopy } from './own-copy.ts';
import type { Ask, RepairOutcome } from './questions.ts';
import type { Marks } from './table-marks.ts';

/** A folder's time has a resolution of some ms, so a second change right after the first may leave it as it is. */
const CLOCK_TICK = 20;

export interface SurveyDependencies {
  readonly own: OwnCopy;
  readonly others: () => readonly string[];
  readonly stateOf: (server: string) => Promise<MemberState | undefined>;
  readonly ask: (server: string) => Ask;
  /** Returns a value that changes with every schema change of the primary's tables. */
  readonly fingerprint: () => Promise<string>;
  readonly clock: () => number;
}

export interface Peer {
  /** `starting` has an agent that responds, but no server that replicates. */
  readonly state: 'ready' | 'starting' | 'absent';
  readonly seenAt: number;
  /** The run id of its server when the marks were read. Both are kept while it is down. */
  readonly runId?: string | undefined;
  readonly marks?: Marks | undefined;
  readonly repair?: RepairOutcome | undefined;
}

export class Survey {
  /** The primary's own marks, and when they last changed. */
  marks: Marks = {};
  changedAt = -Infinity;
  readonly #deps: SurveyDependencies;
  readonly #peers = new Map<string, Peer>();
  #fingerprint: string | undefined;
  /** `note` changes this and the peers' marks in place, so the servers get copies. */
  #lineage: Lineage = {};
  /** The lineage that each server has stored. The primary's own is under the empty name. */
  readonly #stored = new Map<string, Lineage>();
  /** The results of `unverified`. `note` keeps them current, and any other change clears them. */
  readonly #unverified = new Map<string, Set<string>>();

  constructor(deps: SurveyDependencies) {
    this.#deps = deps;
  }

  peer(id: string): Peer {
    return this.#peers.get(id) ?? { state: 'absent', seenAt: -Infinity };
  }

  get ready(): string[] {
    return this.#deps.others().filter((id) => this.peer(id).state === 'ready');
  }

  /** Returns whether `marks` has every schema change that the primary has finished. */
  async isCurrent(): Promise<boolean> {
    return (await this.#deps.fingerprint()) === this.#fingerprint;
  }

  /** @returns whether the primary's tables have changed */
  async readOwn(): Promise<boolean> {
    const { own, fingerprint, clock } = this.#deps;
    const now = await fingerprint();
    if (now === this.#fingerprint) return false;
    await sleep(CLOCK_TICK);
    const marks = await own.marks.all();
    const lineage = await own.lineage();
    const hasChanged = !isDeepStrictEqual(marks, this.marks);
    if (hasChanged && this.#fingerprint !== undefined) this.changedAt = clock();
    this.marks = marks;
    this.#fingerprint = now;
    this.#lineage = merged(this.#lineage, lineage);
    this.#unverified.clear();
    return hasChanged;
  }

  /** @param repairing the server that is asked for the outcome of its repair */
  async readPeers(repairing: string | undefined): Promise<void> {
    const read = async (id: string): Promise<void> => {
      const seen = await this.#read(id, id === repairing).catch(() => ({ state: 'absent' }) as const);
      this.#peers.set(id, { ...this.peer(id), ...seen, seenAt: this.#deps.clock() });
      if ('marks' in seen) this.#unverified.clear();
    };
    await Promise.all(this.#deps.others().map(read));
  }

  async #read(id: string, isRepairing: boolean): Promise<Omit<Peer, 'seenAt'>> {
    const reported = await this.#deps.stateOf(id);
    if (reported === undefined) return { state: 'absent' };
    const { life, role, applies } = reported;
    const state = life !== undefined && role === 'replica' && applies === true ? 'ready' : 'starting';
    if (life === undefined || (life === this.peer(id).runId && !isRepairing)) return { state };
    const { marks, lineage, repair } = await this.#deps.ask(id)({ ask: 'survey' });
    this.#lineage = merged(this.#lineage, lineage);
    this.#stored.delete(id);
    return { state, runId: life, marks, repair };
  }

  /** Returns the files of the tables that have yet to be compared with a server, or undefined if nothing is known of it. */
  unverified(id: string): ReadonlySet<string> | undefined {
    const { marks } = this.peer(id);
    return (
      marks &&
      this.#unverified.getOrInsertComputed(
        id,
        () => new Set(unverifiedFiles(this.#lineage, this.marks, marks)),
      )
    );
  }

  areAlike(own: string, other: string | undefined): boolean {
    return areAlike(this.#lineage, own, other);
  }

  isNewChange(own: string, other: string | undefined): boolean {
    return isNewChange(this.#lineage, own, other);
  }

  /** Records the mark that a server's table had in a comparison, and the primary's if the two were equal. */
  note(id: string, file: string, mark: string, equalTo: string | undefined): void {
    Object.assign(this.peer(id).marks ?? {}, { [file]: mark });
    if (equalTo !== undefined) Object.assign(this.#lineage, equalEntries(this.#lineage, equalTo, mark));
    const own = this.marks[file];
    for (const [server, files] of this.#unverified)
      if (own === undefined || this.areAlike(own, this.peer(server).marks?.[file])) files.delete(file);
      else files.add(file);
  }

  /** Records that two copies differ and stay so, which keeps them from being compared over and over. */
  noteUnequal(id: string, file: string, mark: string | undefined, own: string): void {
    if (mark !== undefined) this.note(id, file, mark, undefined);
    for (const one of [own, mark ?? own])
      Object.assign(this.#lineage, { [one]: this.#lineage[one] ?? INHERITED });
  }

  /** Has each server store the lineage, unless it has that already. A failure is retried at the next call. */
  async share(): Promise<void> {
    const { own, ask, others } = this.#deps;
    // A clone needs no comparison, but its server has to learn that its tables are the primary's.
    const cloned = this.ready.flatMap((id) => sharedMarks(this.marks, this.peer(id).marks ?? {}));
    const lineage = withKnown(this.#lineage, cloned);
    this.#lineage = lineage;
    this.#unverified.clear();
    const due = ['', ...this.ready].filter((id) => !isDeepStrictEqual(this.#stored.get(id), lineage));
    if (due.length === 0) return;
    const known = others()
      .map((id) => this.peer(id).marks)
      .filter((marks) => marks !== undefined);
    if (known.length === others().length) {
      const marks = (await this.isCurrent()) ? this.marks : await own.marks.all();
      this.#lineage = pruned(this.#lineage, [marks, ...known]);
    }
    const kept = { ...this.#lineage };
    const store = async (id: string): Promise<void> => {
      await (id === '' ? own.ask : ask(id))({ ask: 'remember', lineage: kept });
      this.#stored.set(id, kept);
    };
    await Promise.allSettled(due.map(store));
  }
}
