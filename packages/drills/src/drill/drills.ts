/** The catalogue of drills: what each does to a running installation, and what its users may notice. */
import { DRILL_FAILURES } from '@holdfast/engine/status';
import { FAULT_SECONDS, NODE_LOSS_SECONDS } from './faults/temporary-faults.ts';

export const DRILL_NAMES = [
  'kill-instance',
  'freeze-instance',
  'restart',
  'scale',
  'kill-controller',
  'kill-database',
  'switchover',
  'kill-primary',
  'freeze-primary',
  'fill-disk',
  'kill-servers',
  'lose-disk',
  'kill-migrator',
  'kill-ledger',
  'drain-node',
  'lose-node',
  'bad-release',
  'bad-canary',
] as const;

export type DrillName = (typeof DRILL_NAMES)[number];

export interface Drill {
  readonly name: DrillName;
  /** The fault that it injects. */
  readonly does: string;
  /** What users may notice. */
  readonly noticed: string;
  /**
   * Requests may fail if they were sent before the victim became unreachable or, where nothing else can respond, before
   * it was replaced.
   */
  readonly mayFail: boolean;
  /** A planned change of the database. If every service with a database has the SQL proxy, no request may fail or need a retry. */
  readonly isPlanned?: true;
  /** Where the drill writes during the fault, so that there is something to lose. */
  readonly writesTo?: 'database' | 'ledger';
  /** It destroys data permanently, so `all` skips it. */
  readonly isDestructive?: true;
}

export type DrillPlatform = 'machine' | 'cluster';

const ABOUT: Readonly<Record<DrillName, Omit<Drill, 'name'>>> = {
  'kill-instance': {
    does: 'kills the instance with the most sessions (SIGKILL)',
    noticed: 'its requests in flight fail; its users wait until other instances have taken over',
    mayFail: true,
  },
  'freeze-instance': {
    does: `freezes the instance with the most sessions for ${FAULT_SECONDS} s (SIGSTOP)`,
    noticed: 'its users wait until it resumes or other instances take over; its requests in flight may fail',
    mayFail: true,
  },
  restart: {
    does: 'replaces every instance of every service, as a release does',
    noticed: 'nothing; some responses take longer',
    mayFail: false,
  },
  scale: {
    does: 'adds an instance to a service, or removes one if none may grow, and then restores the count',
    noticed: 'nothing; some responses take longer',
    mayFail: false,
  },
  'kill-controller': {
    does: 'kills the controller (SIGKILL), and starts another one after a few seconds',
    noticed: 'nothing',
    mayFail: false,
  },
  'kill-database': {
    does: 'kills the only database server (SIGKILL)',
    noticed: 'requests that need the database fail until it is back, after a few seconds',
    mayFail: true,
    writesTo: 'database',
  },
  switchover: {
    does: 'makes the standby the primary database server, as `database switchover` does',
    noticed: 'a pause; without the SQL proxy, requests that need the database may fail',
    mayFail: true,
    isPlanned: true,
    writesTo: 'database',
  },
  'kill-primary': {
    does: 'kills the primary database server (SIGKILL)',
    noticed: 'requests that write fail until the failover is done, after a few seconds',
    mayFail: true,
    writesTo: 'database',
  },
  'freeze-primary': {
    does: `freezes the primary database server (SIGSTOP) for longer than the failover timeout, at least ${FAULT_SECONDS} s, as a network partition would`,
    noticed: 'requests that write wait or fail until the failover is done, after a few seconds',
    mayFail: true,
    writesTo: 'database',
  },
  'fill-disk': {
    does: `makes every file write of the standby fail for ${FAULT_SECONDS} s, as if its disk were full`,
    noticed: 'writes wait until another server is the standby; reads from this one fail',
    mayFail: true,
    writesTo: 'database',
  },
  'kill-servers': {
    does: 'kills all servers of the database at once (SIGKILL)',
    noticed: 'requests that need the database fail until it is back',
    mayFail: true,
    writesTo: 'database',
  },
  'lose-disk': {
    does: 'kills the primary of the database (SIGKILL) and takes its data away, so that it has to re-clone',
    noticed: 'requests that write fail until the failover is done, after a few seconds',
    mayFail: true,
    writesTo: 'database',
    isDestructive: true,
  },
  'kill-migrator': {
    does: 'migrates a table of its own while an old version uses it, and kills the migrator repeatedly (SIGKILL)',
    noticed: 'nothing; some responses take longer',
    mayFail: false,
  },
  'kill-ledger': {
    does: 'kills the ledger (SIGKILL) while it appends to the log holdfast-drill, whose entries stay',
    noticed: 'requests that need the ledger wait or fail until it is back, after a few seconds',
    mayFail: true,
    writesTo: 'ledger',
  },
  'drain-node': {
    does: 'cordons a node with instances (not that of the load pod, if possible), evicts the pods of the application, and uncordons it',
    noticed: 'nothing; some responses take longer',
    mayFail: false,
  },
  'lose-node': {
    does: 'cordons a node with instances, force-deletes those, and freezes its routers, ledgers and database servers (SIGSTOP)',
    noticed: `requests may fail for ${NODE_LOSS_SECONDS} s`,
    mayFail: true,
    writesTo: 'database',
  },
  'bad-release': {
    does: 'releases an image that does not exist, waits for the automatic rollback, and restores the previous image in the App',
    noticed: 'nothing',
    mayFail: false,
  },
  'bad-canary': {
    does: `starts a canary that fails ${DRILL_FAILURES} % of its GET requests, and waits for the automatic rollback`,
    noticed: "some requests of the first step's users fail",
    mayFail: true,
  },
};

/** The descriptions that differ on a cluster. */
const ON_CLUSTER: Readonly<Partial<Record<DrillName, Pick<Drill, 'does'>>>> = {
  'kill-instance': { does: 'force-deletes the pod with the most sessions' },
  'kill-controller': {
    does: 'kills the leading controller (SIGKILL); it or another replica becomes the leader',
  },
  'lose-disk': {
    does: 'kills the primary of the database, and deletes its volume claim and its pod permanently',
  },
};

/** The drills that a platform lacks. Freezing an instance needs a shell, which its image may not have. */
const MISSING: Readonly<Record<DrillPlatform, readonly DrillName[]>> = {
  machine: ['drain-node', 'lose-node', 'bad-release'],
  cluster: ['freeze-instance'],
};

export function drillsOn(platform: DrillPlatform): readonly Drill[] {
  const changed = platform === 'cluster' ? ON_CLUSTER : {};
  return DRILL_NAMES.filter((name) => !MISSING[platform].includes(name)).map((name) => ({
    name,
    ...ABOUT[name],
    ...changed[name],
  }));
}
