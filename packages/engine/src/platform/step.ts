/**
 * The steps that the planner produces and a platform executes. A step is a plain, printable value. Every step is
 * idempotent, and either finishes quickly or continues in the background, where the next observation shows its
 * progress.
 */
import type { HandoffStep } from '@holdfast/router/handoff';
import type { ServiceVersions } from '@holdfast/router/plan';
import type { OwnerTable } from '@holdfast/router/tables';
import { jobId } from '@holdfast/spec/jobs';
import type { InstanceStep } from '../scaling/rollout.ts';
import type { ReleaseStep } from '../release/state.ts';
import { PROCESSES } from './components.ts';

export interface PublishTableStep {
  readonly kind: 'publish-table';
  readonly table: OwnerTable;
  readonly moved: number;
  readonly reason: string;
  /** Set when both the owner and the backup owner of some slots have died. */
  readonly losesSessions?: true;
}

/** Applies the contract migrations, once no instance of an older version is running. */
export interface ContractStep {
  readonly kind: 'contract';
  readonly set: string;
  /** The file names, if they are known. */
  readonly files: readonly string[];
}

/** The steps that every platform executes. */
export type SharedStep =
  | {
      readonly kind: 'migrate';
      readonly set: string;
      /**
       * `everything` includes the contract phase. It is used when no version has run on this database, so none can
       * break.
       */
      readonly extent: 'expand' | 'everything';
    }
  | ContractStep
  | PublishTableStep;

/** The steps for services with handoff. */
export type SessionStep =
  | PublishTableStep
  /** Sends the active owner table to an instance. */
  | {
      readonly kind: 'tell-table';
      readonly id: string;
      readonly service: string;
      readonly epoch: number;
    }
  /** Moves slots or their session replicas, and publishes the resulting table. */
  | HandoffStep;

/** The steps for a platform on which Holdfast starts and stops every process. */
export type ProcessStep =
  /** Starts one database server. */
  | { readonly kind: 'start-database'; readonly id: string }
  /** Gives the database's servers their dynamic settings. */
  | { readonly kind: 'apply-settings' }
  /** Without a hold, the database's scheduled events run again. */
  | { readonly kind: 'hold-events'; readonly hold?: string }
  | InstanceStep
  /** Starts the ledger, or replaces one that is running with other settings. */
  | { readonly kind: 'start-ledger' }
  | { readonly kind: 'stop-ledger' }
  /** Starts the backup process, or replaces one that is running with other settings. */
  | { readonly kind: 'start-backup' }
  | { readonly kind: 'stop-backup' }
  /** Makes the service proxy lead to the instances that are ready. */
  | { readonly kind: 'update-service-proxy' }
  | { readonly kind: 'start-router'; readonly structure: string }
  | { readonly kind: 'reload-router'; readonly structure: string }
  /** Loads the secret's current certificate for new connections. */
  | { readonly kind: 'renew-certificate' }
  /** Starts an ACME order, which continues in the background. */
  | { readonly kind: 'order-certificate'; readonly host: string }
  /** Names the instances that the router asks for an asset that one version lacks. */
  | { readonly kind: 'set-versions'; readonly versions: ServiceVersions }
  | { readonly kind: 'route-instance'; readonly id: string; readonly service: string }
  | { readonly kind: 'drain-instance'; readonly id: string; readonly service: string }
  | { readonly kind: 'undrain-instance'; readonly id: string; readonly service: string }
  | {
      readonly kind: 'unroute-instance';
      readonly id: string;
      readonly service: string;
      readonly reason: string;
    };

/** The steps that change Kubernetes objects. */
export type ObjectStep =
  | {
      readonly kind: 'apply-object';
      readonly object: string;
      readonly name: string;
      readonly part: string;
      readonly reason: string;
    }
  | {
      readonly kind: 'delete-object';
      readonly object: string;
      readonly name: string;
      readonly part: string;
    }
  /** Sets the order in which a scale-down removes instances, lowest rank first. */
  | {
      readonly kind: 'rank-instances';
      readonly service: string;
      readonly ranks: Readonly<Record<string, number | null>>;
    }
  | ScaleStep;

/** Overrides a service's instance count, as `holdfast scale` does. */
export interface ScaleStep {
  readonly kind: 'scale-service';
  readonly service: string;
  readonly count: number;
  readonly reason: string;
}

/** The steps of scheduled jobs on a machine. Times are in ms since the epoch. */
export type MachineJobStep =
  /** Makes the ticks after `from` count. */
  | { readonly kind: 'schedule-job'; readonly job: string; readonly from: number }
  /** Starts the one run for all ticks up to `until`. */
  | { readonly kind: 'start-job'; readonly job: string; readonly until: number }
  | { readonly kind: 'stop-job'; readonly job: string; readonly reason: string }
  | { readonly kind: 'remove-job'; readonly job: string };

/** The steps of scheduled jobs on a cluster. */
export type ClusterJobStep =
  | { readonly kind: 'suspend-job'; readonly job: string; readonly reason: string }
  | { readonly kind: 'resume-job'; readonly job: string }
  /** Starts the suspended Job `id`, which `holdfast job run` has created. */
  | { readonly kind: 'start-requested-job'; readonly job: string; readonly id: string };

/**
 * A write on Kubernetes that says nothing about readiness, such as the database's data record. These steps come before all
 * others, and are planned even if no spec is usable.
 */
export interface UpkeepStep {
  /** A denied step skips the remaining ones of the same part. */
  readonly part: 'nodes' | 'record' | 'volumes' | 'backup' | 'pods' | 'hold';
}

export interface Upkeep<S extends UpkeepStep = UpkeepStep> {
  readonly steps: readonly S[];
  /** The time until more steps are due without an event, in ms. */
  readonly pause?: number;
  /** @throws StepRefused */
  apply(step: S): Promise<void>;
}

export type MachineStep = SharedStep | ProcessStep | SessionStep | MachineJobStep;
export type ClusterStep = SharedStep | ObjectStep | SessionStep | ClusterJobStep;
export type Step = ReleaseStep | MachineStep | ClusterStep;

export function isJobStep<S extends Step>(step: S): step is Extract<S, { job: string }> {
  return 'job' in step;
}

/** Returns the component that a step concerns: a service, an instance or a built-in component. */
export function componentOfStep(step: Step): string {
  if (isJobStep(step)) return jobId(step.job);
  switch (step.kind) {
    case 'migrate':
    case 'admit':
      return 'migrations';
    case 'contract':
      return 'contract';
    case 'update-canaries':
    case 'update-recreation':
    case 'accept':
    case 'roll-back':
      return 'release';
    case 'apply-object':
    case 'delete-object':
      return step.part;
    case 'rank-instances':
    case 'scale-service':
      return step.service;
    case 'start-instance':
      return `${step.service}-${step.ordinal}`;
    case 'start-database':
    case 'retire-instance':
    case 'rejoin-instance':
    case 'stop-instance':
    case 'kill-instance':
    case 'forget-instance':
    case 'route-instance':
    case 'drain-instance':
    case 'undrain-instance':
    case 'unroute-instance':
      return step.id;
    case 'apply-settings':
    case 'hold-events':
      return 'database';
    case 'start-ledger':
    case 'stop-ledger':
      return 'ledger';
    case 'start-backup':
    case 'stop-backup':
      return 'backup';
    case 'update-service-proxy':
      return 'service-proxy';
    case 'start-router':
    case 'reload-router':
    case 'renew-certificate':
    case 'order-certificate':
    case 'set-versions':
      return 'router';
    case 'publish-table':
      return step.table.service;
    // These get their own key, so that replacing an instance and moving sessions do not wait for each other.
    case 'hand-over':
      return `${step.service} sessions`;
    case 'tell-table':
      return `${step.id} sessions`;
  }
}

/** Describes a step in one line, for `--dry-run` and the event log. */
export function describeStep(step: Step): string {
  switch (step.kind) {
    case 'start-database':
      return `start ${step.id === 'sql-proxy' || step.id === 'database-proxy' ? PROCESSES[step.id].title : 'the database'}`;
    case 'apply-settings':
      return "apply the database's settings";
    case 'hold-events':
      return `${step.hold === undefined ? 'resume' : 'hold'} the database's scheduled events`;
    case 'migrate':
      return 'apply pending migrations';
    case 'contract':
      return `apply ${step.files.length === 0 ? 'the contract, if there is one' : step.files.join(', ')}; then there is no way back`;
    case 'admit':
      return `activate the configuration${step.replica === undefined ? '' : ' for a replica site'}`;
    case 'update-canaries':
      return step.changes.join('; ') || 'update the instances of each version';
    case 'update-recreation':
      return step.change;
    case 'accept':
      return 'everything is ready: this is now the last known good release';
    case 'roll-back':
      return `roll back to the last known good release (${step.reason})`;
    case 'apply-object':
      return `apply ${step.object} ${step.name} (${step.reason})`;
    case 'delete-object':
      return `delete ${step.object} ${step.name}`;
    case 'rank-instances':
      return 'set the scale-down order';
    case 'scale-service':
      return `scale to ${step.count} instances: ${step.reason}`;
    case 'start-instance':
      return `start (${step.reason})`;
    case 'retire-instance':
      return `drain: no new users (${step.reason})`;
    case 'rejoin-instance':
      return 'cancel the drain';
    case 'stop-instance':
      return `stop (${step.reason})`;
    case 'kill-instance':
      return `kill (${step.reason})`;
    case 'forget-instance':
      return 'remove its record';
    case 'start-ledger':
      return 'start the ledger';
    case 'stop-ledger':
      return 'stop the ledger: the file has none';
    case 'start-backup':
      return 'start the backup process';
    case 'stop-backup':
      return 'stop the backup process: the file has no backup';
    case 'update-service-proxy':
      return "update the services' addresses";
    case 'schedule-job':
      return 'start the schedule';
    case 'start-job':
      return 'start a run';
    case 'start-requested-job':
      return 'start the manual run';
    case 'stop-job':
      return `stop the run (${step.reason})`;
    case 'remove-job':
      return 'remove the job';
    case 'suspend-job':
      return `suspend the schedule (${step.reason})`;
    case 'resume-job':
      return 'resume the schedule';
    case 'start-router':
      return 'start the router';
    case 'reload-router':
      return 'reload the router with new services or routes';
    case 'renew-certificate':
      return 'load the new certificate';
    case 'order-certificate':
      return `order a certificate for ${step.host}`;
    case 'set-versions':
      return Object.keys(step.versions).length === 0
        ? 'serve assets from one version again'
        : `look for missing assets on ${Object.values(step.versions).flat().join(', ')}`;
    case 'route-instance':
      return 'add to the router';
    case 'drain-instance':
      return 'send no new requests';
    case 'undrain-instance':
      return 'send requests again';
    case 'unroute-instance':
      return `remove from the router (${step.reason})`;
    case 'publish-table':
      return `publish owner table, epoch ${step.table.epoch}: ${step.moved} slots move (${step.reason})`;
    case 'hand-over':
      return `${step.as === 'owner' ? 'hand off' : 'replicate'} ${step.slots.length} slots to ${step.to.id}, epoch ${step.epoch}`;
    case 'tell-table':
      return `send the owner table, epoch ${step.epoch}`;
  }
}
