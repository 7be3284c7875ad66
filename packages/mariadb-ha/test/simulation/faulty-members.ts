/** Deliberately broken members. Each function breaks them in one way for the lifetime of its thread. */
import { Routes } from '@holdfast/sql-proxy';
import { UpdateFeed } from '@holdfast/sql-proxy/agent';
import { ReadBarrier, type RoutingUpdate } from '@holdfast/sql-proxy/testing';
import { ProxyRoutes } from '../../src/agent/proxy-routes.ts';
import { LeaseKeeper } from '../../src/cluster/lease-keeper.ts';
import type { LeaseChange } from '../../src/cluster/lease.ts';
import { ReplicaFlushing } from '../../src/replication/replica-flushing.ts';
import { believeOwnVolume } from '../variants/believing.ts';
import { ChangingAgent } from './changing-agent.ts';
import { GaleraNode } from './simulated-galera.ts';
import { SimulatedMariadb } from './simulated-mariadb.ts';
import { UpdatesCall } from './simulated-routing.ts';
import type { Scenario } from './simulation.ts';

type Break = () => void;

/** Replaces a method or a getter. */
function replacing<Owner extends object>(owner: Owner, name: keyof Owner, by: PropertyDescriptor): Break {
  return () => void Object.defineProperty(owner, name, by);
}

// The originals are called with their own `this`.
// oxlint-disable-next-line unbound-method -- the original is kept because it is replaced
const { change } = LeaseKeeper.prototype;
// oxlint-disable-next-line unbound-method -- the original is kept because it is replaced
const { verdict } = Routes.prototype;
// oxlint-disable-next-line unbound-method -- the original is kept because it is replaced
const { execute } = GaleraNode.prototype;

/** Makes every change of the lease set these fields too. */
function alsoWriting(fields: LeaseChange): Break {
  return replacing(LeaseKeeper.prototype, 'change', {
    value: function (this: LeaseKeeper, ...[next, basis]: Parameters<typeof change>) {
      return change.call(this, { ...next, ...fields }, basis);
    },
  });
}

interface Faulty {
  readonly makeFaulty: Break;
  /** A seed from which it shows quickly. */
  readonly seed: number;
  readonly scenario?: Scenario;
  /** What the checks have to say about it. */
  readonly finding?: RegExp;
}

export const FAULTY: Readonly<Record<string, Faulty>> = {
  'an SQL proxy that reads from a replica without the barrier': {
    seed: 4,
    finding: /did not show write/,
    makeFaulty: replacing(ReadBarrier.prototype, 'pass', { value: () => Promise.resolve(true) }),
  },
  'a Galera cluster that expects the last writes on a primary that has yet to catch up': {
    seed: 1,
    scenario: 'Galera power cuts',
    finding: /asks without need.*lost or older/,
    makeFaulty: alsoWriting({ flushed: {} }),
  },
  'a Galera cluster that continues without the volume of its last writer': {
    seed: 30,
    scenario: 'Galera power cuts',
    finding: /was acknowledged, and the cluster continues at/,
    makeFaulty: alsoWriting({ activity: 'final' }),
  },
  'a Galera writer that does not return to full flushing': {
    seed: 1,
    scenario: 'Galera power cuts',
    finding: /was acknowledged, and the cluster continues at/,
    makeFaulty: replacing(GaleraNode.prototype, 'execute', {
      value: function (this: GaleraNode, sql: string) {
        return sql.includes('trx_commit = 1') ? [] : execute.call(this, sql);
      },
    }),
  },
  'a primary that does not return to full flushing': {
    seed: 1,
    scenario: 'replication power cuts',
    finding: /acknowledged|asks without need|skipped or repeated/,
    makeFaulty: replacing(ReplicaFlushing.prototype, 'harden', { value: () => Promise.resolve() }),
  },
  'a replica that trusts its binary log after a power cut': {
    seed: 1,
    scenario: 'replication power cuts',
    finding: /skipped or repeated/,
    makeFaulty: replacing(ReplicaFlushing.prototype, 'recover', { value: () => Promise.resolve(false) }),
  },
  'a topology change that starts from the data of another member than the primary': {
    seed: 1,
    scenario: 'topology changes',
    finding: /was acknowledged, and the database continues without it|did not show write/,
    makeFaulty: replacing(LeaseKeeper.prototype, 'change', {
      value: function (this: LeaseKeeper, ...[next, basis]: Parameters<typeof change>) {
        const other = next.primary === 'db-1' ? 'db-2' : 'db-1';
        return change.call(this, next.topology === undefined ? next : { ...next, primary: other }, basis);
      },
    }),
  },
  'a primary that announces a restore and keeps its former data': {
    seed: 1,
    scenario: 'restores',
    finding: /without the data of restore/,
    makeFaulty: replacing(ChangingAgent.prototype, 'swapInRestore', {
      value: function (this: ChangingAgent) {
        this.restored = undefined;
      },
    }),
  },
  'a member that does what it decided by an older lease': {
    seed: 1,
    scenario: 'outdated claim',
    finding: /acknowledged/,
    makeFaulty: replacing(LeaseKeeper.prototype, 'change', {
      value: function (this: LeaseKeeper, ...[next, basis]: Parameters<typeof change>) {
        return change.call(this, next, this.lease ?? basis);
      },
    }),
  },
  'a member that believes its volume after a restart': { seed: 20, makeFaulty: believeOwnVolume },
  'a primary that acknowledges alone': {
    seed: 8,
    makeFaulty: replacing(SimulatedMariadb.prototype, 'waitForReplica', {
      value: () => undefined,
    }),
  },
  'a primary that goes on when its right has ended': {
    seed: 46,
    makeFaulty: replacing(LeaseKeeper.prototype, 'validFor', {
      get: () => Infinity,
    }),
  },
  'a primary that becomes a replica while clients are led to it': {
    seed: 66,
    makeFaulty: replacing(ProxyRoutes.prototype, 'withdrawn', {
      value: () => Promise.resolve(),
    }),
  },
  'an SQL proxy that ignores its grant': {
    seed: 1,
    scenario: 'unheard failover',
    finding: /had replaced it/,
    makeFaulty: replacing(Routes.prototype, 'verdict', {
      value: function (this: Routes, ...[route, ...others]: Parameters<typeof verdict>) {
        const found = verdict.call(this, route, ...others);
        return found === 'wait' && route.update?.primary === 'open' ? 'use' : found;
      },
    }),
  },
  'a grant that is counted from the response': {
    seed: 1,
    scenario: 'unheard failover',
    finding: /had replaced it/,
    makeFaulty: replacing(UpdatesCall.prototype, 'deliver', {
      value: function (this: UpdatesCall, update: RoutingUpdate, waited: number) {
        this.updates.write(update.grant === undefined ? update : { ...update, grant: update.grant + waited });
      },
    }),
  },
  'a switchover that does not wait for the grants to end': {
    seed: 1,
    scenario: 'unheard switchover',
    finding: /had replaced it/,
    makeFaulty: replacing(UpdateFeed.prototype, 'withdrawn', { value: () => Promise.resolve() }),
  },
  'a switchover that does not drain the sessions': {
    seed: 1,
    scenario: 'harmless events',
    finding: /was cut|is read-only/,
    makeFaulty: replacing(UpdateFeed.prototype, 'drainPrimary', { value: () => true }),
  },
  'a drain that is never resumed': {
    seed: 1,
    scenario: 'harmless events',
    finding: /waits although/,
    makeFaulty: replacing(UpdateFeed.prototype, 'resume', { value: () => undefined }),
  },
};
