/** A machine in memory for the real controller. Its instances run whatever code is in the folder when they start. */
import assert from 'node:assert/strict';
import {
  versionSplits,
  type ControllerState,
  type InstanceObservation,
  type MachineStep,
  type Platform,
  type ResolvedApp,
  type RoutedServer,
} from '@holdfast/engine/platform';
import type { AppStatus } from '@holdfast/engine/status';
import type { VersionSplit } from '@holdfast/router/config';
import type { ServiceVersions } from '@holdfast/router/plan';
import type { App } from '@holdfast/spec';
import { Controller } from '../src/controller/controller.ts';

/** `failing` code responds with 500, `crashing` code does not start as a worker, and `unmigrated` code has a migration that fails. */
export type Code = 'old' | 'good' | 'failing' | 'crashing' | 'unmigrated';

type Instance = InstanceObservation & { readonly code: Code };

const TICK_MS = 2_000;

export class SimulatedMachine {
  /** The number of steps and saves so far, and the one after which the controller is killed. */
  writes = 0;
  killAfter = Infinity;
  /** The largest percentage of the users that each code has had, and the code that each service has ever run. */
  readonly exposure = new Map<Code, number>();
  readonly started = new Set<string>();
  readonly instances = new Map<string, Instance>();
  /** The broken variant starts instances without looking at the folder. */
  noticesCode = true;
  /** Whether an instance has ever started beside one with other code. */
  hadOverlap = false;
  /** The request of `up --recreate`, which every controller reads. */
  #recreate: string | undefined;
  #folder: { code: Code; at: number } = { code: 'old', at: 0 };
  #now = Date.now();
  #stored = JSON.stringify({ scale: {}, restarts: {} });
  #versions: ServiceVersions = {};
  #router: { structure?: string; split?: VersionSplit | undefined; servers: RoutedServer[] } = {
    servers: [],
  };
  #running: { controller: Controller<ResolvedApp>; stop: AbortController; ended: Promise<void> } | undefined;
  readonly #app: App;

  constructor(app: App) {
    this.#app = app;
  }

  get status(): AppStatus | undefined {
    return this.#running?.controller.status();
  }

  /** As `git pull && holdfast up --restart` does. */
  async release(code: Code, recreate?: string): Promise<void> {
    this.#folder = { code, at: (this.#now += 1) };
    this.#recreate = recreate;
    await (await this.#controller()).want(this.#app, { hasNewCode: true, recreate });
  }

  async scale(service: string, count: number): Promise<void> {
    await (await this.#controller()).store.scale({ [service]: count });
  }

  crash(id: string): void {
    this.#change(id, { state: 'dead', since: this.#now });
  }

  async run(ticks: number): Promise<void> {
    for (let tick = 0; tick < ticks; tick += 1) {
      const controller = await this.#controller();
      const killed = this.#running?.ended;
      await Promise.race([controller.nextRound(), killed]);
      await new Promise(setImmediate);
      this.#now += TICK_MS;
      for (const { id, state, code, service } of this.instances.values())
        if (state === 'starting')
          this.#change(
            id,
            code === 'crashing' && service === 'api' ? { state: 'dead', failed: true } : { state: 'ready' },
          );
      this.#measure();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#running?.stop.abort();
    await this.#running?.ended;
  }

  async #controller(): Promise<Controller<ResolvedApp>> {
    if (this.#running?.stop.signal.aborted === false) return this.#running.controller;
    await this.#running?.ended;
    const stop = new AbortController();
    const write = (act: () => void): Promise<void> => {
      if (stop.signal.aborted) return Promise.reject(new Error('killed'));
      act();
      if ((this.writes += 1) === this.killAfter) stop.abort();
      return Promise.resolve();
    };
    const controller = new Controller(this.#platform(write), {
      load: async () => JSON.parse(this.#stored) as ControllerState,
      save: (state) => write(() => (this.#stored = JSON.stringify(state))),
    });
    await controller.store.open();
    await controller.want(this.#app, { recreate: this.#recreate });
    this.#running = { controller, stop, ended: controller.run(stop.signal) };
    return controller;
  }

  #platform(write: (act: () => void) => Promise<void>): Platform {
    const began = this.#now;
    const counters = () => {
      const requests = (this.#now - began) / 20;
      const servers = [...this.instances.values()].map(
        ({ id, service, code }) =>
          [
            `${service}:${id}`,
            { requests, errors: code === 'failing' ? requests : 0, unanswered: 0, abandoned: 0, open: 0 },
          ] as const,
      );
      return [{ worker: 'one', servers: Object.fromEntries(servers), latency: {}, outcomes: {} }];
    };
    const platform: Partial<Platform> = {
      prepare: async (app, restarts, stored) => ({
        app,
        restarts,
        structure: 'routes',
        templates: Object.fromEntries(
          app.services.map(({ name }) => [name, `${name} ${restarts[name] ?? 0}`]),
        ),
        migrationSet: stored === undefined && this.#folder.code === 'unmigrated' ? 'failing' : 'applied',
      }),
      observe: async ({ migrationSet: set = '' }) => ({
        now: this.#now,
        instances: [...this.instances.values()],
        database: { state: 'ready' },
        migrations: { state: set === 'failing' ? 'held' : 'applied', set, applied: 1, pending: 0 },
        router: {
          state: this.#router.structure === undefined ? 'absent' : 'ready',
          since: 0,
          structure: this.#router.structure ?? '',
          versions: this.#versions,
          backends: Object.fromEntries(
            ['web', 'api'].map((name) => [
              name,
              { servers: this.#router.servers.filter((one) => one.name.startsWith(name)) },
            ]),
          ),
        },
      }),
      apply: (step, _, active) => write(() => this.#apply(step, active ?? assert.fail())),
      changedCode: async ({ since }) =>
        this.noticesCode && this.#folder.at > since ? 'server.js' : undefined,
      versionProbes: () => ({ counters: async () => counters(), smoke: () => assert.fail() }),
      tables: () => ({}),
      history: () => [],
      onChange: () => () => undefined,
    };
    return platform as Platform;
  }

  #apply(step: MachineStep, version: ResolvedApp): void {
    const others = (id: string) => this.#router.servers.filter(({ name }) => name !== id);
    if (step.kind === 'start-instance') this.#start(step.service, step.ordinal, version);
    else if (step.kind === 'retire-instance')
      this.#change(step.id, { state: 'leaving', leaveBy: step.leaveBy });
    else if (step.kind === 'rejoin-instance') this.#change(step.id, { state: 'ready' });
    else if (step.kind === 'stop-instance') this.crash(step.id);
    else if (step.kind === 'forget-instance') this.instances.delete(step.id);
    else if (step.kind === 'set-versions') this.#versions = step.versions;
    else if (step.kind === 'unroute-instance') this.#router.servers = others(step.id);
    else if ('structure' in step)
      Object.assign(this.#router, {
        structure: step.structure,
        split: versionSplits(version.app, version.serving).get('web'),
      });
    else if ('id' in step) {
      const draining = step.kind === 'drain-instance';
      this.#router.servers = [
        ...others(step.id),
        { name: step.id, host: 'here', port: 1, up: true, draining, requests: 0 },
      ];
    }
  }

  #start(service: string, ordinal: number, { templates }: ResolvedApp): void {
    const { code } = this.#folder;
    const id = `${service}-${ordinal}`;
    const now = this.#now;
    this.hadOverlap ||= this.instances.values().some((one) => one.state !== 'dead' && one.code !== code);
    this.started.add(`${service} ${code}`);
    const fresh = { host: 'here', port: 1, failures: 0, hung: false, signalled: false, failed: false };
    const template = templates[service] ?? '';
    this.instances.set(id, {
      ...fresh,
      id,
      service,
      ordinal,
      template,
      code,
      state: 'starting',
      since: now,
      startedAt: now,
      incarnation: `${now}`,
    });
  }

  #change(id: string, change: Partial<InstanceObservation>): void {
    this.instances.set(id, { ...(this.instances.get(id) ?? assert.fail(id)), ...change });
  }

  #measure(): void {
    const { balanced, canary } = this.#router.split ?? {};
    const shareOf = (id: string): number =>
      (balanced?.includes(id) ?? true) ? 100 : canary?.instances.includes(id) === true ? canary.share : 0;
    for (const { id, service, state, code } of this.instances.values())
      if (service === 'web' && state === 'ready' && this.#router.servers.some(({ name }) => name === id))
        this.exposure.set(code, Math.max(shareOf(id), this.exposure.get(code) ?? 0));
  }
}
