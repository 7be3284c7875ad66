/** Selects from the ordered list of problems those that somebody must be told about, and says how soon. Pure. */
import { NOT_REPLACED_YET, NOT_RESTORED_YET, VOLUME_IS_AWAY } from '@holdfast/backup/status';
import { isHoldReason } from '@holdfast/mariadb/tables';
import type { AppStatus } from '../control.ts';
import { problemsOf } from '../problems/find-problems.ts';
import type { Kind, Problem, Symptom } from '../problems/order-problems.ts';

/** How long a problem must last before it is told, in ms. */
export const DELAYS = {
  /** It has happened, and waiting would not undo it. */
  event: 0,
  /** This outlasts a switchover, and the restart of a process. */
  fault: 30_000,
  /** Users are still served. This outlasts a rolling restart, and the rollback of a release that fails. */
  degraded: 600_000,
} as const;

const DELAY_OF: Readonly<Partial<Record<Kind, number>>> = {
  'database-down': DELAYS.fault,
  'router-down': DELAYS.fault,
  'ledger-down': DELAYS.fault,
  hang: DELAYS.fault,
  'service-down': DELAYS.fault,
  'refused-pod': DELAYS.degraded,
  migration: DELAYS.fault,
  release: DELAYS.event,
  divergence: DELAYS.event,
  'database-server': DELAYS.degraded,
  instance: DELAYS.degraded,
  backup: DELAYS.fault,
  contract: DELAYS.fault,
  failover: DELAYS.event,
  disk: DELAYS.fault,
  certificate: DELAYS.fault,
  job: DELAYS.event,
};

export interface Concern {
  /** Identifies the cause, and stays the same while its text and its instances change. */
  readonly key: string;
  readonly delay: number;
  readonly problem: Symptom;
  /** The keys of the problems that it explains. */
  readonly symptoms: readonly string[];
  /** Tells one failover from the next, which has the same key. */
  readonly occurrence?: string;
}

export interface Concerns {
  /** One for each cause: the most urgent of its problems. */
  readonly causes: readonly Concern[];
  /** The keys that begin nothing now, but are not known to be over either. */
  readonly undecided: readonly string[];
}

const BACKUP = 'backup backup';

/** A process that hangs has the same cause as the outage of its component. */
const KEYS_OF_COMPONENTS: Readonly<Partial<Record<string, string>>> = {
  database: 'database',
  router: 'router-down router',
  ledger: 'ledger-down ledger',
  backup: BACKUP,
};

export function concernsOf(status: AppStatus): Concerns {
  const problems = problemsOf(status);
  // Whatever the backup process reports then, it cannot archive a database that is down.
  const isDatabaseDown = problems.some(({ kind }) => kind === 'database-down');
  const all = problems.flatMap((problem): Concern[] => {
    const delay = isDatabaseDown && problem.kind === 'backup' ? undefined : delayOf(problem, status);
    const symptoms = [...problem.symptoms.map(keyOf), ...(problem.kind === 'database-down' ? [BACKUP] : [])];
    const { failedOverFrom, failedOverAt = 0 } = status.database;
    const occurrence = problem.kind === 'failover' && { occurrence: `${failedOverFrom} ${failedOverAt}` };
    return delay === undefined ? [] : [{ key: keyOf(problem), delay, problem, symptoms, ...occurrence }];
  });
  const byUrgency = all.toSorted((a, b) => urgencyOf(a) - urgencyOf(b));
  const causes = all.filter((one) => byUrgency.find(({ key }) => key === one.key) === one);
  return {
    causes,
    undecided: [...problems.flatMap(({ symptoms }) => symptoms.map(keyOf)), ...unproven(status)],
  };
}

/** An outage stands for its cause, even if the failover that will end it is known already. */
function urgencyOf({ problem, delay }: Concern): number {
  return problem.effect === undefined ? delay : -1;
}

/** A component that is only starting again has not shown yet that it works. */
function unproven({ backup, database, services }: AppStatus): string[] {
  return [
    ...(backup === undefined || backup.state === 'ready' ? [] : [BACKUP]),
    ...(['ready', 'none'].includes(database.state) ? [] : ['database', 'disk']),
    ...services.filter(({ ready, wanted }) => ready === 0 && wanted > 0).map(({ name }) => `service ${name}`),
  ];
}

/** A lost primary is an outage, then a failover, and then a missing server. A service fails in several ways too. */
function keyOf({ kind, scope }: Symptom): string {
  if (kind === 'hang') return KEYS_OF_COMPONENTS[scope] ?? `${kind} ${scope}`;
  if (['database-down', 'failover', 'database-server'].includes(kind)) return 'database';
  if (['service-down', 'instance', 'refused-pod', 'wait'].includes(kind)) return `service ${scope}`;
  // Every server has the same data, so their disks fill together.
  return kind === 'disk' ? kind : `${kind} ${scope}`;
}

function delayOf(
  { kind, severity, scope, reason, effect }: Problem,
  { services, database }: AppStatus,
): number | undefined {
  // A restore holds the migrations on purpose.
  if (isHoldReason(reason) || [NOT_RESTORED_YET, NOT_REPLACED_YET].includes(reason)) return undefined;
  // A drain moves a volume with its instance, and may take as long for either.
  if (kind === 'backup' && reason.includes(VOLUME_IS_AWAY)) return DELAYS.degraded;
  // A switchover that does not end becomes an outage by itself.
  if (kind === 'database-down' && database.switchingTo !== undefined) return undefined;
  // No instance fails while none can be started.
  if (kind === 'wait')
    return services.some(({ name, ready, wanted }) => name === scope && ready === 0 && wanted > 0)
      ? DELAYS.degraded
      : undefined;
  return kind.endsWith('-down') && effect === undefined && severity !== 'failing'
    ? DELAYS.degraded
    : DELAY_OF[kind];
}
