/** Runs a service with handoff on a machine under an open-loop load of session writes, and times changes to it. */
import { Agent } from 'node:http';
import { setTimeout as delay } from 'node:timers/promises';
import type { Status } from '@holdfast/engine/status';
import { isEvenOver } from '../e2e/machine/handoff/notes-app.ts';
import { askAs } from '@holdfast/router/testing/load';
import { AppFolder, type AppFolderOptions } from '@holdfast/machine/testing/app-folder';
import { SteadyLoad, type Outcome } from './steady-load.ts';

/** Session writes per second, over all users. */
export const RATE = 400;
/** The baseline period before each change, in ms. */
const BEFORE_MS = 2_000;
/** The status is polled rarely, because each poll takes CPU from the requests. */
const POLL_MS = 200;
const CHANGE_TIMEOUT_MS = 90_000;
const LOGIN_CONNECTIONS = 64;

export interface HandoffSceneOptions extends AppFolderOptions {
  /** The script of the notes service. */
  readonly service: string;
  readonly users: number;
}

export interface TimedChange {
  /** The requests that were due in the baseline period, and during the change. */
  readonly before: readonly Outcome[];
  readonly during: readonly Outcome[];
  readonly seconds: number;
  readonly tables: number;
}

export class HandoffScene implements AsyncDisposable {
  readonly app: AppFolder;
  readonly #load: SteadyLoad;

  private constructor(app: AppFolder, load: SteadyLoad) {
    this.app = app;
    this.#load = load;
  }

  /** Starts two instances, gives every user a session, and starts the load. */
  static async start({ service, users, ...options }: HandoffSceneOptions): Promise<HandoffScene> {
    await using started = new AsyncDisposableStack();
    const app = started.use(await AppFolder.create(file(service), options));
    await app.must('up', '--detach');
    await settled(app, 2);
    const port = await app.routerPort();
    await logIn(port, users);
    let sent = 0;
    const load = new SteadyLoad(`http://127.0.0.1:${port}/append?n=1`, RATE, () => ({
      method: 'POST',
      headers: { 'x-user': `user-${(sent += 1) % users}` },
    }));
    started.move();
    return new HandoffScene(app, load);
  }

  /** Runs a command. The change lasts until this many instances have equal shares and every session has its replica. */
  async change(command: readonly string[], instances: number): Promise<TimedChange> {
    const first = epochOf(await this.app.status());
    await delay(BEFORE_MS);
    const began = performance.now();
    await this.app.must(...command);
    const last = epochOf(await settled(this.app, instances));
    const ended = performance.now();
    await this.#load.answered();
    const due = (from: number, to: number): Outcome[] =>
      this.#load.outcomes.filter((outcome) => outcome.due >= from && outcome.due < to);
    return {
      before: due(began - BEFORE_MS, began),
      during: due(began, ended),
      seconds: (ended - began) / 1000,
      tables: last - first,
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#load.end();
    await this.app.dispose();
  }
}

function file(service: string): string {
  return `name: notes
services:
  notes:
    run: ${JSON.stringify(`node ${service}`)}
    health: { ready: /ready }
    stateful: { key: { header: x-user }, handoff: true, drain: 30s }
    instances: { min: 2, max: 4 }
`;
}

function epochOf({ services: [notes] }: Status): number {
  return notes?.epoch ?? 0;
}

async function settled(app: AppFolder, instances: number): Promise<Status> {
  const giveUp = AbortSignal.timeout(CHANGE_TIMEOUT_MS);
  for (;;) {
    const status = await app.status();
    if (isEvenOver(instances)(status)) return status;
    if (giveUp.aborted) throw new Error(`the sessions have not settled: ${JSON.stringify(status)}`);
    await delay(POLL_MS);
  }
}

async function logIn(port: number, users: number): Promise<void> {
  const agent = new Agent({ keepAlive: true });
  let next = 0;
  const connection = async (): Promise<void> => {
    while (next < users) {
      const { status, body } = await askAs(port, `user-${next++}`, {
        agent,
        method: 'POST',
        path: '/append?n=0',
      });
      if (status !== 200) throw new Error(`a login failed with ${status}: ${body}`);
    }
  };
  await Promise.all(Array.from({ length: LOGIN_CONNECTIONS }, connection)).finally(() => agent.destroy());
}
