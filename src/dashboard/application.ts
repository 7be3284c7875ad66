/** Reads and changes an application for the page, through the same `AppClient` as the commands. */
import type { App } from '../app/model.ts';
import { hasSeveralServers } from '../app/several-servers.ts';
import { messageOf, UserError } from '../base/errors.ts';
import { shellWord } from '../base/shell-command.ts';
import type { AppClient, Target } from '../client/app-client.ts';
import { failoverOf, readLease } from '../client/database/health.ts';
import { withAlignedPositions } from '../client/database/members.ts';
import { planSwitchover } from '../client/database/switchover.ts';
import { targetFlags } from '../client/problems.ts';
import { problemsOf } from '../controller/problems/find-problems.ts';
import { highestPercentiles, type History, type ServiceTraffic } from '../platform/history.ts';
import type { Status } from '../platform/status.ts';
import type { Explanation } from '../routing/explain.ts';
import { LogFeeds } from './log-feeds.ts';
import { type Proposal, proposeChange, proposeSwitchover } from './preview.ts';
import { SharedPoll } from './shared-poll.ts';
import type { Action, Preview, Series, Snapshot, Traffic } from './view.ts';

/** The least time between two reads, in ms. */
const REST = { status: 900, history: 4_000, definition: 5_000 };
/** How many existing lines of each log to start with. */
const FIRST_LINES = 100;

export interface ApplicationOptions {
  readonly client: AppClient;
  readonly target: Target;
  /** Following logs ends only with its client's target, so each reader needs a client of its own. */
  readonly connect: (target: Target) => Promise<AppClient>;
  readonly allowsActions: boolean;
}

export class Application {
  readonly logs: LogFeeds;
  readonly #options: ApplicationOptions;
  readonly #snapshot = new SharedPoll(() => this.#readSnapshot(), REST.status);
  readonly #history: SharedPoll<History>;
  readonly #definition: SharedPoll<App>;

  constructor(options: ApplicationOptions) {
    const { client, target, connect } = options;
    this.#options = options;
    this.#history = new SharedPoll(() => client.history(), REST.history);
    this.#definition = new SharedPoll(() => client.definition(), REST.definition);
    this.logs = new LogFeeds(async (about, onLine, signal) => {
      const reader = await connect({ ...target, interrupted: AbortSignal.any([signal, target.interrupted]) });
      await reader.logs({ about, lines: FIRST_LINES, follow: true }, onLine);
    });
  }

  snapshot(): Promise<Snapshot> {
    return this.#snapshot.get();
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

  /** @param shown the title of the preview that the user has confirmed */
  async act(action: Action, shown: string): Promise<void> {
    const { client, target } = this.#options;
    const { title, operation } = await this.#propose(action);
    if (title !== shown)
      throw new UserError('the application has changed since the preview, so nothing was done; try again');
    target.notify(shown);
    await operation.run(client, target);
    this.#snapshot.forget();
  }

  async #propose(action: Action): Promise<Proposal> {
    const { client, target } = this.#options;
    if (action.kind === 'switchover') {
      const { before, to } = await planSwitchover(client, undefined, target);
      return proposeSwitchover(before.primary ?? '', to);
    }
    const [app, status] = [await client.definition(), await client.inspect()];
    return proposeChange(action, { app, status, restartLoadsCode: client.restartLoadsCode });
  }

  async #readSnapshot(): Promise<Snapshot> {
    const { client, target, allowsActions } = this.#options;
    const status = await client.inspect();
    const { members } = status.database;
    const [at, flags] = [Date.now(), flagsOf(target)];
    const problems = problemsOf(status, at);
    // A file that is being edited must not hide the running application.
    const { routes, services } = await this.#definition.get().catch((error: unknown) => {
      const about = { part: 'routes', scope: 'routes', command: 'doctor', symptoms: [] };
      problems.push({ ...about, kind: 'warning', severity: 'warning', reason: messageOf(error) });
      return { routes: [], services: [] };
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
      routes: routes.map(({ host = '', path, service }) => ({ match: `${host}${path}`, service })),
      drains: Object.fromEntries(
        services.flatMap(({ name, stateful }) => (stateful ? [[name, stateful.drain]] : [])),
      ),
      problems,
      ...(await this.#readFailover(status.database)),
    };
  }

  async #readFailover(database: Status['database']): Promise<Pick<Snapshot, 'failover' | 'standby'>> {
    const { client, target } = this.#options;
    if (database.topology === 'none') return { failover: undefined, standby: undefined };
    try {
      const lease = hasSeveralServers(database) ? await readLease(client, target.interrupted) : undefined;
      return { failover: failoverOf(database, lease), standby: lease?.standby?.id };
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
    notes,
  };
}
