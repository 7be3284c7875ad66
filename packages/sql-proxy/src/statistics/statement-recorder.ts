/** Counts the statements that pass through the proxy, by their shape. It keeps no value beyond the statement's end. */
import { ownerOf, READ_LENGTH, statementShape } from '@holdfast/mariadb/activity';
import type { ClientCommand } from '../read-command.ts';
import { HEADER, STATUS } from '../protocol/packets.ts';
import type { SessionView } from '../session-host.ts';
import {
  addPlace,
  bucketOf,
  noFigures,
  type Examination,
  type Figures,
  type StatementReport,
} from './query-figures.ts';

export interface RecorderOptions {
  /** The version of the clients whose login has none. */
  readonly version: string;
  /** Returns undefined at once if the statement cannot be examined. */
  readonly examine: (
    session: SessionView,
    command: ClientCommand,
    ms: number,
  ) => Promise<Examination | undefined> | undefined;
  readonly report: (service: string, report: StatementReport) => void | Promise<void>;
  readonly clock: () => number;
  readonly random?: () => number;
}

/** All values are in ms. */
const TIMING = {
  report: 4_000,
  /** The least time between two examinations, and after which a statement's is repeated anyway. */
  betweenExaminations: 100,
  examinationAge: 300_000,
} as const;
/**
 * Finding a shape costs a few µs. Beyond this many statements between two reports, each is counted only with a probability that grows with
 * its duration, and then stands for the others. The sums stay unbiased, and no slow statement is missed.
 */
const EXACT_STATEMENTS = 2_000;
/** Further shapes between two reports are counted as one. */
export const MOST_SHAPES = 500;
const OTHERS = '(other statements)';
/** A statement is examined again when its mean duration has changed by this factor and this many ms. */
const CHANGED = { factor: 2, ms: 0.5 } as const;
/** They take no time, and pools send them for every request. */
const IGNORED = new Set(['setting', 'next-transaction', 'begin']);

interface Counted extends Figures {
  readonly service: string;
  readonly version: string;
  readonly shape: string;
}

export class StatementRecorder {
  readonly #options: RecorderOptions;
  #counted = new Map<string, Counted>();
  /** When each statement was last examined, and its mean duration in the report that followed. */
  readonly #examined = new Map<string, { readonly at: number; mean?: number }>();
  #nextExamination = 0;
  #since = 0;
  #timer: NodeJS.Timeout | undefined;
  #seen = { count: 0, time: 0 };
  /** A statement that takes this many ms is always counted. */
  #certainFrom = 0;

  constructor(options: RecorderOptions) {
    this.#options = options;
  }

  /** @param startedAt by the recorder's clock */
  record(session: SessionView, command: ClientCommand, startedAt: number, hasFailed: boolean): void {
    const kind = command.traits?.statements[0]?.kind;
    if (kind === undefined || IGNORED.has(kind)) return;
    const now = this.#options.clock();
    const ms = now - startedAt;
    const weight = this.#weightOf(ms, now);
    if (weight === 0) return;
    const [key, counted] = this.#countedFor(session, command);
    const bucket = bucketOf(ms);
    counted.count += weight;
    counted.time += ms * weight;
    counted.buckets[bucket] = (counted.buckets[bucket] ?? 0) + weight;
    if (session.place !== undefined) addPlace(counted, session.place, weight);
    if (!hasFailed && this.#mayExamine(key, now))
      this.#examine(key, counted, this.#options.examine(session, command, ms), now);
  }

  /** Returns for how many statements this one counts, which is 0 if it is left out of the sample. */
  #weightOf(ms: number, now: number): number {
    if (this.#timer === undefined) this.#begin(now);
    this.#seen.time += ms;
    // A burst does not wait for the next report to be sampled.
    if (++this.#seen.count % EXACT_STATEMENTS === 0)
      this.#certainFrom = Math.max(this.#certainFrom, this.#seen.time / EXACT_STATEMENTS);
    if (ms >= this.#certainFrom) return 1;
    return (this.#options.random ?? Math.random)() * this.#certainFrom < ms ? this.#certainFrom / ms : 0;
  }

  #mayExamine(key: string, now: number): boolean {
    return now >= this.#nextExamination && !key.endsWith(OTHERS) && this.#isDue(key, now);
  }

  #begin(now: number): void {
    this.#since = now;
    this.#timer = setTimeout(() => void this.flush(), TIMING.report).unref();
  }

  #countedFor({ login, label, state }: SessionView, { statement, bytes }: ClientCommand): [string, Counted] {
    const sql = statement?.sql ?? bytes.toString('latin1', HEADER + 1, HEADER + 1 + READ_LENGTH);
    const quoting = { hasEscapes: state.hasEscapes, hasAnsiQuotes: (state.status & STATUS.ansiQuotes) !== 0 };
    const service = label?.service ?? ownerOf({ user: login.user, sql: '' }).owner;
    const version = label?.version ?? this.#options.version;
    const own = statementShape(sql, quoting);
    const hasRoom = this.#counted.size < MOST_SHAPES || this.#counted.has(`${service} ${version} ${own}`);
    const shape = hasRoom && own !== '' ? own : OTHERS;
    const key = `${service} ${version} ${shape}`;
    return [key, this.#counted.getOrInsertComputed(key, () => ({ service, version, shape, ...noFigures() }))];
  }

  #isDue(key: string, now: number): boolean {
    return now - (this.#examined.get(key)?.at ?? -Infinity) > TIMING.examinationAge;
  }

  #examine(
    key: string,
    counted: Counted,
    examining: Promise<Examination | undefined> | undefined,
    now: number,
  ): void {
    this.#examined.set(key, { at: now });
    if (examining === undefined) return;
    this.#nextExamination = Infinity;
    void examining.then((examination) => {
      const { clock } = this.#options;
      // The second run of a slow statement must not become a load of its own.
      this.#nextExamination = clock() + Math.max(TIMING.betweenExaminations, 4 * (clock() - now));
      if (examination === undefined) return;
      if (this.#timer === undefined) this.#begin(clock());
      this.#counted.getOrInsertComputed(key, () => ({ ...counted, ...noFigures() })).examination =
        examination;
    });
  }

  /** Reports what has been counted. */
  async flush(): Promise<void> {
    const counted = this.#counted;
    const now = this.#options.clock();
    clearTimeout(this.#timer);
    this.#certainFrom = this.#seen.count > EXACT_STATEMENTS ? this.#seen.time / EXACT_STATEMENTS : 0;
    this.#counted = new Map();
    this.#timer = undefined;
    this.#seen = { count: 0, time: 0 };
    this.#noteChanges(counted, now);
    const reports = [...Map.groupBy(counted.values(), ({ service }) => service)].map(
      async ([service, own]) => {
        const statements = own.map(({ version, shape, count, time, buckets, places, examination }) => {
          return {
            version,
            shape: Buffer.from(shape, 'latin1').toString(),
            count,
            time,
            buckets,
            places,
            examination,
          };
        });
        await this.#options.report(service, { span: now - this.#since, statements });
      },
    );
    await Promise.all(reports);
  }

  /** A statement that has become slower or faster may have another plan. */
  #noteChanges(counted: ReadonlyMap<string, Counted>, now: number): void {
    for (const [key, examined] of this.#examined) {
      const { count, time } = counted.get(key) ?? noFigures();
      const mean = time / count;
      if (count > 0) examined.mean ??= mean;
      const hasChanged = count > 0 && differ(mean, examined.mean ?? mean);
      if (hasChanged || this.#isDue(key, now)) this.#examined.delete(key);
    }
  }
}

function differ(a: number, b: number): boolean {
  const low = Math.min(a, b);
  return Math.max(a, b) > Math.max(low * CHANGED.factor, low + CHANGED.ms);
}
