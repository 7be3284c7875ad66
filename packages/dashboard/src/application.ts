/** Reads and changes an application for the page, through the same `AppClient` as the commands. */
import { messageOf, UserError, withTargetFlags } from '@holdfast/base';
import { shellWord } from '@holdfast/base/text';
import {
  connect,
  platformOf,
  targetFlags,
  WITH_CONTROLLER,
  type AppClient,
  type Target,
} from '@holdfast/client';
import {
  failoverOf,
  planSwitchover,
  queriesOf,
  readLease,
  topOf,
  withAlignedPositions,
  type Top,
} from '@holdfast/client/database';
import {
  highestPercentiles,
  problemsOf,
  type History,
  type ServiceTraffic,
  type Status,
} from '@holdfast/engine/status';
import { hasSeveralServers } from '@holdfast/mariadb/options';
import type { Explanation } from '@holdfast/router/tables';
import type { App } from '@holdfast/spec';
import { LogFeeds, numbered } from './log-feeds.ts';
import { matchesSearch, SHOWN_LINES } from './log-search.ts';
import { type Proposal, proposeChange, proposeKill, proposeSwitchover } from './preview.ts';
import { queriesView } from './queries.ts';
import { SharedPoll } from './shared-poll.ts';
import { detailsOf, withFlags } from './snapshot-details.ts';
import type { Action, LogSearch, NumberedLine, Preview, Queries, Series, Snapshot, Traffic } from './view.ts';

/** The least time between two reads, in ms. */
const REST = { status: 900, history: 4_000, definition: 5_000, queries: 4_000, top: 1_500 };
/** How many existing lines of each log to start with. */
const FIRST_LINES = 100;
/** How many lines of each log a search for older lines covers. */
const SEARCHED_LINES = 10_000;
const RANKED_STATEMENTS = 100;

export interface ApplicationOptions {
  readonly client: AppClient;
  readonly target: Target;
  readonly allowsActions: boolean;
}

export class Application {
  readonly logs: LogFeeds;
  readonly #options: ApplicationOptions;
  readonly #snapshot = new SharedPoll(() => this.#readSnapshot(), REST.status);
  readonly #history: SharedPoll<History>;
  readonly #definition: SharedPoll<App>;
  readonly #queries: SharedPoll<Queries>;
  readonly #top: SharedPoll<Top>;

  constructor(options: ApplicationOptions) {
    const { client, target } = options;
    this.#options = options;
    this.#history = new SharedPoll(() => client.history(), REST.history);
    this.#definition = new SharedPoll(() => client.definition(), REST.definition);
    this.#top = new SharedPoll(async () => topOf(await platformOf(target).activity(target)), REST.top);
    this.#queries = new SharedPoll(
      async () =>
        queriesView(await queriesOf(await platformOf(target).activity(target), { limit: RANKED_STATEMENTS })),
      REST.queries,
    );
    this.logs = new LogFeeds(async (about, onLine, signal) => {
      const reader = await connect({ ...target, interrupted: AbortSignal.any([signal, target.interrupted]) });
      await reader.logs({ about: about ?? WITH_CONTROLLER, lines: FIRST_LINES, follow: true }, onLine);
    });
  }

  async snapshot(): Promise<Snapshot> {
    const snapshot = await this.#snapshot.get();
    return { ...snapshot, age: Math.max(0, Date.now() - snapshot.at) };
  }

  queries(): Promise<Queries> {
    return this.#queries.get();
  }

  top(): Promise<Top> {
    return this.#top.get();
  }

  async searchLogs(about: string | undefined, search: string): Promise<LogSearch> {
    const matches: NumberedLine[] = [];
    let searched = 0;
    const query = { about: about ?? WITH_CONTROLLER, lines: SEARCHED_LINES, follow: false };
    await this.#options.client.logs(query, (read) => {
      const line = numbered(read, ++searched);
      if (matchesSearch(line, search)) matches.push(line);
    });
    return { lines: matches.slice(-SHOWN_LINES), matches: matches.length, searched };
  }

  async traffic(service: string | undefined): Promise<Traffic> {
    return trafficOf(await this.#history.get(), service);
  }

  explain(key: string, service: string): Promise<Explanation> {
    return this.#options.client.explain({ key, service, changes: [] });
  }

  async preview(action: Action): Promise<Preview> {
    const { title, effects, operation } = await this.#propose(action);
    return { title, effects, command: `holdfast ${operation.command}${flagsOf(this.#options.target)}` };
  }

  /**
   * @param shown the title of the preview that the user has confirmed
   * @returns a sentence that says what has happened
   */
  async act(action: Action, shown: string): Promise<string> {
    const { client, target } = this.#options;
    const { title, operation } = await this.#propose(action);
    if (title !== shown)
      throw new UserError('the application has changed since the preview, so nothing was done');
    target.notify(shown);
    const confirmation = await operation.run(client, target);
    this.#snapshot.forget();
    this.#top.forget();
    return confirmation;
  }

  async #propose(action: Action): Promise<Proposal> {
    const { client, target } = this.#options;
    if (action.kind === 'kill')
      return proposeKill(action.id, await topOf(await platformOf(target).activity(target)));
    if (action.kind === 'switchover') {
      const { before, to } = await planSwitchover(client, undefined, target);
      return proposeSwitchover(before.primary ?? '', to);
    }
    const app = await client.definition();
    const status = await client.inspect();
    return proposeChange(action, { app, status, restartLoadsCode: client.restartLoadsCode });
  }

  async #readSnapshot(): Promise<Omit<Snapshot, 'age'>> {
    const { client, target, allowsActions } = this.#options;
    const status = await client.inspect();
    const { members } = status.database;
    const at = Date.now();
    const flags = flagsOf(target);
    const problems = problemsOf(status, at);
    // A file that is being edited must not hide the running application.
    const app = await this.#definition.get().catch((error: unknown) => {
      const about = { part: 'routes', scope: 'routes', command: 'doctor', symptoms: [] };
      problems.push({ ...about, kind: 'warning', severity: 'warning', reason: messageOf(error) });
      return undefined;
    });
    return {
      at,
      where: target.context === undefined ? 'this machine' : `context ${target.context}`,
      flags,
      allowsActions,
      status: {
        ...status,
        database: { ...status.database, ...(members && { members: withAlignedPositions(members) }) },
      },
      ...detailsOf(status, app, flags),
      problems: withFlags(problems, flags),
      ...(await this.#readFailover(status.database)),
    };
  }

  async #readFailover(database: Status['database']): Promise<Pick<Snapshot, 'failover' | 'standby'>> {
    const { client, target } = this.#options;
    if (database.topology === 'none') return { failover: undefined, standby: undefined };
    try {
      const lease = hasSeveralServers(database) ? await readLease(client, target.interrupted) : undefined;
      const failover = failoverOf(database, lease);
      const sentence = withTargetFlags(failover.sentence, flagsOf(target));
      return { failover: { ...failover, sentence }, standby: lease?.standby?.id };
    } catch (error) {
      const sentence = `This is unknown, because the lease could not be read: ${messageOf(error)}`;
      return { failover: { sentence, isSafe: false }, standby: undefined };
    }
  }
}

function flagsOf(target: Target): string {
  return `${target.app === undefined ? '' : ` --app ${shellWord(target.app)}`}${targetFlags(target)}`;
}

/**
 * Reduces a history to the lines that the page draws, whatever the number of services.
 * @param service the default is the sum of all
 */
export function trafficOf({ times, traffic, events, notes }: History, service?: string): Traffic {
  const chosen = traffic.filter((one) => service === undefined || one.service === service);
  const sum = (value: (one: ServiceTraffic, index: number) => number | null | undefined): Series =>
    times.map((_, index) => {
      const known = chosen.map((one) => value(one, index)).filter((one) => typeof one === 'number');
      return known.length === 0 ? null : known.reduce((a, b) => a + b);
    });
  // A service counts towards the mean response time by its number of requests.
  const weights = sum((one, index) => (one.latency[index] === null ? null : one.requests[index]));
  const spent = sum((one, index) => (one.latency[index] ?? 0) * (one.requests[index] ?? 0));
  return {
    times,
    requests: sum((one, index) => one.requests[index]),
    errors: sum((one, index) => one.errors[index]),
    latency: weights.map((weight, index) => (weight ? (spent[index] ?? 0) / weight : null)),
    sessions: sum((one, index) => one.sessions?.[index]),
    ...highestPercentiles(
      times.length,
      chosen.map((own) => ({ own, offset: 0 })),
    ),
    events,
    lacksEvents: notes.some((note) => note.startsWith('The timeline is missing')),
    notes,
  };
}
