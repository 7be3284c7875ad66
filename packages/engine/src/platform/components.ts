/**
 * The components that Holdfast runs around an application's services. Progress, `status`, events and load tests all
 * iterate over this list, so a new component needs a schema in `status.ts` and an entry here. Pure.
 */
import { restorableSentence } from '@holdfast/backup/status';
import type { ComponentName, ContractStatus, MemberStatus, Status } from './status.ts';

interface Description {
  /** Shown in `status`, after the state. */
  readonly detail: string;
  /** Shown in the progress display once it is ready. The default is `detail`. */
  readonly whenReady?: string;
}

interface Definition {
  /** Returns undefined when the application does not have the component. */
  readonly describe: (status: Status) => Description | undefined;
  /** It becomes ready after the services, and is therefore listed after them in the progress display. */
  readonly followsServices?: true;
  /** It counts as ready whenever it serves, even while one of its servers is being replaced. */
  readonly isReadyWhileChanging?: true;
}

const DEFINITIONS: Readonly<Record<ComponentName, Definition>> = {
  database: {
    describe: ({ database: { topology, address = '' } }) =>
      topology === 'none'
        ? undefined
        : { detail: `${topology}, ${address}`, whenReady: `MariaDB at ${address}` },
    isReadyWhileChanging: true,
  },
  migrations: {
    describe({ migrations: { state, applied, pending } }) {
      if (state === 'none') return undefined;
      // The counts are unknown when the files are in an image.
      const detail = applied + pending === 0 ? '' : `${applied} applied, ${pending} pending`;
      return { detail, whenReady: applied === 0 ? 'applied' : `${applied} applied` };
    },
    isReadyWhileChanging: true,
  },
  ledger: { describe: ({ ledger }) => ledger && { detail: ledger.address ?? '' } },
  backup: {
    describe: ({ backup }) =>
      backup && { detail: `${backup.to}. ${restorableSentence(backup)}`, whenReady: backup.to },
    followsServices: true,
  },
  router: { describe: ({ url }) => ({ detail: url ?? '' }), followsServices: true },
};

/** The names of all components, in the order in which they start. */
export const COMPONENT_NAMES = Object.keys(DEFINITIONS) as readonly ComponentName[];

interface ProcessDefinition {
  /** The component that suffers when it hangs. */
  readonly component: Exclude<ComponentName, 'migrations'> | 'controller';
  /** Its name in messages. */
  readonly title: string;
  /** Set unless both platforms run it. */
  readonly only?: 'machine' | 'kubernetes';
}

/**
 * Every long-running process of Holdfast. A new one does not compile until its platform has a probe for it, and the tests know how to freeze
 * and kill it. Migrations run inside the controller, or in a Job that ends.
 */
export const PROCESSES = {
  controller: { component: 'controller', title: 'the controller' },
  watchdog: { component: 'controller', title: "the controller's watchdog", only: 'machine' },
  database: { component: 'database', title: 'MariaDB' },
  'database-agent': { component: 'database', title: 'the database agent' },
  'database-proxy': { component: 'database', title: 'the HAProxy in front of the database' },
  'sql-proxy': { component: 'database', title: 'the SQL proxy' },
  ledger: { component: 'ledger', title: 'the ledger' },
  backup: { component: 'backup', title: 'the backup process' },
  'volume-agent': { component: 'backup', title: 'the volume agent', only: 'kubernetes' },
  router: { component: 'router', title: "the router's HAProxy" },
  'router-daemon': { component: 'router', title: 'the router', only: 'kubernetes' },
  drain: { component: 'router', title: 'the drain sidecar', only: 'kubernetes' },
  'service-proxy': { component: 'router', title: 'the service proxy', only: 'machine' },
} as const satisfies Readonly<Record<string, ProcessDefinition>>;

export type ProcessName = keyof typeof PROCESSES;

/** The processes that a platform runs. */
export type ProcessOn<Platform extends 'machine' | 'kubernetes'> = {
  [Name in ProcessName]: (typeof PROCESSES)[Name] extends { only: infer Only }
    ? Only extends Platform
      ? Name
      : never
    : Name;
}[ProcessName];

export interface Component extends Required<Description> {
  readonly name: ComponentName;
  readonly state: string;
  readonly problem?: string;
  readonly pid?: number;
  readonly members?: readonly MemberStatus[];
  readonly contract?: ContractStatus;
  readonly isReady: boolean;
  readonly followsServices: boolean;
}

/** Returns the components that an application has, in a uniform shape. */
export function componentsOf(status: Status): Component[] {
  return COMPONENT_NAMES.flatMap((name) => {
    const { describe, followsServices = false, isReadyWhileChanging = false } = DEFINITIONS[name];
    const own = status[name];
    const description = describe(status);
    if (own === undefined || description === undefined) return [];
    const isSettled = isReadyWhileChanging || status.waiting.every(({ part }) => part !== name);
    const isReady = isSettled && ['ready', 'applied', 'preparing'].includes(own.state);
    return [{ ...own, name, whenReady: description.detail, ...description, isReady, followsServices }];
  });
}

/** Whether a component in this state is unlikely to recover by waiting. */
export function isFailedState(state: string | undefined): boolean {
  return state === 'failed' || state === 'held';
}
