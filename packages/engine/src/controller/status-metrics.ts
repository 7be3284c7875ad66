/** Derives an application's metrics from its status, for both platforms. No label holds a user's key or free text. Pure. */
import type { SiteStatus } from '@holdfast/backup/status';
import { defineMetrics, type Sample } from '@holdfast/base/metrics';
import { componentsOf } from '../platform/components.ts';
import type { ServiceStatus, Status } from '../platform/status.ts';

const samples = defineMetrics({
  holdfast_app_state: 'Whether the application is in this state.',
  holdfast_component_ready: 'Whether a component is ready.',
  holdfast_service_instances_desired: 'The desired number of instances.',
  holdfast_service_instances: 'The number of instances in this state.',
  holdfast_service_owner_table_changes_total:
    'The epoch of the owner table, which rises whenever users move.',
  holdfast_service_unreplicated_slots: 'Slots without a complete replica of their sessions.',
  holdfast_service_last_session_loss_timestamp_seconds:
    'When sessions were last lost, or 0 if not within a day.',
  holdfast_service_last_session_loss_slots: 'How many slots lost their sessions then.',
  holdfast_instance_sessions: 'The sessions of an instance with handoff.',
  holdfast_instance_share_ratio: 'The share of the users that an instance owns.',
  holdfast_instance_draining_users: 'The users that a draining instance still has.',
  holdfast_instance_consecutive_crashes: 'How often an instance has crashed in a row.',
  holdfast_migrations_applied: 'The number of applied migration files.',
  holdfast_migrations_pending: 'The number of pending migration files.',
  holdfast_migrations_failed: 'Whether a migration has failed or is held, in either phase.',
  holdfast_database_member_ready: 'Whether a database server is ready.',
  holdfast_database_member_primary: 'Whether a database server is the primary, and ready.',
  holdfast_database_member_differs: 'Whether a database server is known to have other data than the primary.',
  holdfast_database_member_unverified: 'Whether a database server has tables that have yet to be compared.',
  holdfast_database_comparison_failed: 'Whether the last comparison or repair of the servers did not finish.',
  holdfast_database_last_compared_timestamp_seconds: 'When all tables of all servers were last compared.',
  holdfast_backup_newest_restorable_timestamp_seconds: 'The latest time that can be restored.',
  holdfast_backup_oldest_restorable_timestamp_seconds:
    'The earliest time that can be restored without a gap since.',
  holdfast_backup_last_base_timestamp_seconds: 'When the last base backup was finished.',
  holdfast_backup_last_verified_timestamp_seconds: 'When a restore was last verified.',
  holdfast_site_primary: 'Whether this is the primary site.',
  holdfast_site_rows_timestamp_seconds: 'The time before which a replica site has every row, or 0.',
  holdfast_site_files_timestamp_seconds: 'The time before which a replica site has every file.',
  holdfast_site_delay_seconds: 'How far a replica site stays behind on purpose.',
  holdfast_job_last_run_succeeded: "Whether a scheduled job's last run succeeded.",
  holdfast_job_last_run_timestamp_seconds: "When a scheduled job's last run ended.",
});

const APP_STATES: readonly Status['state'][] = ['ready', 'changing', 'failing'];
const INSTANCE_STATES = ['starting', 'ready', 'unready', 'leaving', 'stopping', 'dead'];

/** The caller adds the labels that name the application. */
export function statusMetrics(status: Status): Sample[] {
  const { services, migrations, database, backup, jobs = [] } = status;
  return [
    ...stateMetrics(status.state),
    ...componentsOf(status).flatMap(({ name, isReady }) =>
      samples({ holdfast_component_ready: isReady }, { component: name }),
    ),
    ...services.flatMap((service) => [...serviceMetrics(service), ...sessionMetrics(service)]),
    ...migrationMetrics(migrations),
    ...(database.members ?? []).flatMap(({ id, role, state }) =>
      samples(
        {
          holdfast_database_member_ready: state === 'ready',
          holdfast_database_member_primary: state === 'ready' && role === 'primary',
        },
        { member: id },
      ),
    ),
    ...comparisonMetrics(database),
    ...siteMetrics(backup?.site),
    ...samples({
      holdfast_backup_newest_restorable_timestamp_seconds: seconds(backup?.until),
      holdfast_backup_oldest_restorable_timestamp_seconds: seconds(backup?.from),
      holdfast_backup_last_base_timestamp_seconds: seconds(backup?.lastBase),
      holdfast_backup_last_verified_timestamp_seconds: seconds(backup?.verified),
    }),
    ...jobs.flatMap(({ name, last }) =>
      samples(
        {
          holdfast_job_last_run_succeeded: last?.succeeded,
          holdfast_job_last_run_timestamp_seconds: seconds(last?.endedAt),
        },
        // Prometheus uses the label `job` itself.
        { name },
      ),
    ),
  ];
}

export function stateMetrics(current: Status['state']): Sample[] {
  return APP_STATES.flatMap((state) => samples({ holdfast_app_state: state === current }, { state }));
}

function serviceMetrics({ name: service, wanted, instances }: ServiceStatus): Sample[] {
  return [
    ...samples({ holdfast_service_instances_desired: wanted }, { service }),
    ...INSTANCE_STATES.flatMap((state) =>
      samples(
        { holdfast_service_instances: instances.filter((instance) => instance.state === state).length },
        { service, state },
      ),
    ),
    ...instances.flatMap(({ id, sessions, share, pinned, failures }) =>
      samples(
        {
          holdfast_instance_sessions: sessions,
          holdfast_instance_share_ratio: share,
          holdfast_instance_draining_users: pinned,
          holdfast_instance_consecutive_crashes: failures,
        },
        // Prometheus uses the label `instance` itself.
        { service, id },
      ),
    ),
  ];
}

function sessionMetrics({ name, stateful, epoch, copies, lost }: ServiceStatus): Sample[] {
  if (!stateful) return [];
  return samples(
    {
      holdfast_service_owner_table_changes_total: epoch,
      holdfast_service_unreplicated_slots: copies && copies.alone + copies.incomplete,
      holdfast_service_last_session_loss_timestamp_seconds: seconds(lost?.at ?? 0),
      holdfast_service_last_session_loss_slots: lost?.slots ?? 0,
    },
    { service: name },
  );
}

function comparisonMetrics({ comparison, members = [] }: Status['database']): Sample[] {
  if (comparison === undefined) return [];
  const { differences, unverified = [], problem, comparedAt } = comparison;
  return [
    ...members.flatMap(({ id }) =>
      samples(
        {
          holdfast_database_member_differs: differences.some(({ server }) => server === id),
          holdfast_database_member_unverified: unverified.includes(id),
        },
        { member: id },
      ),
    ),
    ...samples({
      holdfast_database_comparison_failed: problem !== undefined,
      holdfast_database_last_compared_timestamp_seconds: seconds(comparedAt),
    }),
  ];
}

function siteMetrics(site: SiteStatus | undefined): Sample[] {
  if (site?.role !== 'replica') return samples({ holdfast_site_primary: site && site.role === 'primary' });
  return samples({
    holdfast_site_primary: false,
    holdfast_site_rows_timestamp_seconds: seconds(site.rowsUntil ?? 0),
    holdfast_site_files_timestamp_seconds: seconds(site.filesUntil),
    holdfast_site_delay_seconds: seconds(site.delay ?? 0),
  });
}

function migrationMetrics({ state, applied, pending, contract }: Status['migrations']): Sample[] {
  if (state === 'none') return [];
  return samples({
    holdfast_migrations_applied: applied,
    holdfast_migrations_pending: pending,
    holdfast_migrations_failed: state === 'retry' || state === 'held' || contract?.state === 'held',
  });
}

function seconds(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : ms / 1_000;
}
