/** Which drills there are, what each does to a running installation, and what its users may notice of it. */
import { FAULT_SECONDS } from './passing-faults.ts';

export const DRILL_NAMES = [
  'kill-instance',
  'freeze-instance',
  'restart',
  'scale',
  'kill-controller',
  'kill-database',
  'kill-primary',
  'freeze-primary',
  'fill-disk',
  'kill-servers',
  'lose-disk',
  'kill-migrator',
  'kill-ledger',
  'drain-node',
  'bad-release',
] as const;

export type DrillName = (typeof DRILL_NAMES)[number];

export interface Drill {
  readonly name: DrillName;
  /** What it does. */
  readonly does: string;
  /** What may be noticed. */
  readonly noticed: string;
  /** Requests may fail that were sent before what died was out of reach, or before it was replaced where nobody else can answer. */
  readonly mayFail: boolean;
  /** Where it writes meanwhile, so that there is something that could be lost. */
  readonly writesTo?: 'database' | 'ledger';
  /** It destroys something for good, so `all` leaves it out. */
  readonly isDestructive?: true;
}

/** Where the application runs. */
export type DrillPlatform = 'machine' | 'cluster';

const ABOUT: Readonly<Record<DrillName, Omit<Drill, 'name'>>> = {
  'kill-instance': {
    does: 'kills an instance (SIGKILL), the one with the most sessions',
    noticed: 'requests that it was just answering fail; its users wait until others have taken over',
    mayFail: true,
  },
  'freeze-instance': {
    does: `stops an instance for ${FAULT_SECONDS} s (SIGSTOP), the one with the most sessions`,
    noticed: 'its users wait until it goes on, or others take over; then what it had not answered fails',
    mayFail: true,
  },
  restart: {
    does: 'replaces every instance of every service, as a release does',
    noticed: 'nothing; some answers take longer',
    mayFail: false,
  },
  scale: {
    does: 'gives a service one instance more, or one less where none may have more, and then the number that it had',
    noticed: 'nothing; some answers take longer',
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
  'kill-primary': {
    does: 'kills the database server that takes writes (SIGKILL)',
    noticed: 'requests that write fail until another server has taken over, after a few seconds',
    mayFail: true,
    writesTo: 'database',
  },
  'freeze-primary': {
    does: `cuts the database server that takes writes off: it stands still for ${FAULT_SECONDS} s (SIGSTOP), and then comes back`,
    noticed: 'requests that write wait or fail until another server has taken over, after a few seconds',
    mayFail: true,
    writesTo: 'database',
  },
  'fill-disk': {
    does: `refuses the standby every write to a file for ${FAULT_SECONDS} s, as if its disk were full`,
    noticed: 'writes wait until another server is the standby; requests that read at this one fail',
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
    does: 'expands a table of its own that an old version uses, and kills the migrator (SIGKILL) again and again meanwhile',
    noticed: 'nothing; some answers take longer',
    mayFail: false,
  },
  'kill-ledger': {
    does: 'kills the ledger (SIGKILL) while it appends to the log holdfast-drill, whose entries stay',
    noticed: 'requests that need the ledger wait or fail until it is back, after a few seconds',
    mayFail: true,
    writesTo: 'ledger',
  },
  'drain-node': {
    does: 'lets a node with instances take no new pods, rather not that of the users, evicts those of the application, and gives the node back',
    noticed: 'nothing; some answers take longer',
    mayFail: false,
  },
  'bad-release': {
    does: 'releases an image that does not exist, waits until that is rolled back, and puts the image before back into the App',
    noticed: 'nothing',
    mayFail: false,
  },
};

/** What a cluster does otherwise. */
const ON_CLUSTER: Readonly<Partial<Record<DrillName, Pick<Drill, 'does'>>>> = {
  'kill-instance': { does: 'deletes the pod with the most sessions, and gives it no time to end' },
  'kill-controller': { does: 'kills the controller that leads (SIGKILL); it, or another one, goes on' },
  'lose-disk': {
    does: 'kills the primary of the database, and deletes its volume claim and its pod for good',
  },
};

/** The image of a service may lack a shell, by which it is stopped; nodes and images are a cluster's. */
const MISSING: Readonly<Record<DrillPlatform, readonly DrillName[]>> = {
  machine: ['drain-node', 'bad-release'],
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
