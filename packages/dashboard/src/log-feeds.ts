/** Follows logs for as long as a page asks for them. Pages that show the same source share one reader. */
import { logLineAsText } from '@holdfast/base';
import type { LogLine } from '@holdfast/client';
import type { LogBatch, NumberedLine } from './view.ts';

/** A reader stops when no page has asked for this many ms. */
const IDLE_TIMEOUT = 10_000;
const KEPT_LINES = 2_000;
const LONGEST_LINE = 4_000;

export type FollowLogs = (
  about: string | undefined,
  onLine: (line: LogLine) => void,
  signal: AbortSignal,
) => Promise<void>;

interface Feed {
  readonly lines: NumberedLine[];
  readonly idle: NodeJS.Timeout;
  readonly first: number;
  failure?: { readonly error: unknown };
}

export function numbered({ id, text }: LogLine, number: number): NumberedLine {
  const whole = logLineAsText(text);
  return { number, id, text: whole.length > LONGEST_LINE ? `${whole.slice(0, LONGEST_LINE)}…` : whole };
}

export class LogFeeds {
  readonly #feeds = new Map<string | undefined, Feed>();
  readonly #follow: FollowLogs;
  #number = 0;

  constructor(follow: FollowLogs) {
    this.#follow = follow;
  }

  /** Returns the lines after a number. @throws why the reader failed, until it is replaced by a new one */
  after(about: string | undefined, number: number): LogBatch {
    const feed = this.#feeds.get(about) ?? this.#start(about);
    if (feed.failure !== undefined) throw feed.failure.error;
    feed.idle.refresh();
    return { first: feed.first, lines: feed.lines.slice(-KEPT_LINES).filter((line) => line.number > number) };
  }

  #start(about: string | undefined): Feed {
    const stop = new AbortController();
    const end = (): void => {
      stop.abort();
      this.#feeds.delete(about);
    };
    const feed: Feed = { lines: [], idle: setTimeout(end, IDLE_TIMEOUT).unref(), first: ++this.#number };
    const add = (line: LogLine): void => {
      feed.lines.push(numbered(line, ++this.#number));
      if (feed.lines.length >= 2 * KEPT_LINES) feed.lines.splice(0, KEPT_LINES);
    };
    this.#follow(about, add, stop.signal).catch((error: unknown) => (feed.failure = { error }));
    this.#feeds.set(about, feed);
    return feed;
  }
}
