/**
 * The status of an application: the output of `status --json`, and the body of an App's `status`. The TypeScript types
 * and the CRD both follow from this schema, so the API server cannot prune a field that the controller writes.
 * Field names are released and must not change.
 */
import * as z from 'zod';
import { backupStatusSchema } from '@holdfast/backup/status';
import { comparisonStatusSchema } from '@holdfast/mariadb-ha/status';
import { jobStatusSchema } from './job-status.ts';
import { releaseReportSchema } from './release-report.ts';
import { rolloutStatusSchema, verdictsSchema } from './rollout-status.ts';

const text = (description: string): z.ZodString => z.string().describe(description);
const integer = (description: string): z.ZodInt => z.int().describe(description);
const list = <Item extends z.ZodType>(item: Item): z.ZodReadonly<z.ZodArray<Item>> =>
  z.array(item).readonly();

const problem = text('What is wrong.').exactOptional();
const address = text('The host and port that it listens on.').exactOptional();
const pid = integer('The process id, on a machine.').exactOptional();
const state = text('Its current state, such as starting, ready or failed.');

const instance = z
  .object({
    id: text('The name of the instance, which is the name of its pod on a cluster.'),
    state: text('starting, ready, unready, leaving, stopping or dead.'),
    pid: integer('The process id, on a machine.').nullable(),
    address: text('The host and port that it listens on. It is empty for a worker.'),
    incarnation: text('The run id, which changes with every restart.'),
    since: integer('When it entered this state, in ms since the epoch.'),
    failures: integer('How often it has crashed in a row.'),
    failed: z.boolean().describe('Whether the desired revision has failed in this instance.'),
    outdated: z
      .boolean()
      .describe('It is set if the instance does not run the desired revision.')
      .exactOptional(),
    share: z.number().describe('The share of the users that it owns, from 0 to 1.').exactOptional(),
    warm: z
      .number()
      .describe('While it warms up: the fraction of its full share that it has.')
      .exactOptional(),
    sessions: integer('How many sessions it has. On a cluster this may be off by a fifth.').exactOptional(),
    pinned: integer('While it drains: how many users it still has.').exactOptional(),
    leaveBy: integer('When its drain times out, in ms since the epoch.').exactOptional(),
    problem,
    node: text('The node that it runs on.').exactOptional(),
  })
  .describe('One instance.')
  .readonly();

const copies = z
  .object({
    alone: integer('Slots without a backup owner.'),
    incomplete: integer('Slots whose backup owner is still receiving their sessions.'),
    pending: integer('Sessions with a change that the backup owner does not have yet.'),
    silent: list(text('An unresponsive instance.')),
  })
  .describe('With handoff: whether every session has a replica.')
  .readonly();

const loss = z
  .object({
    slots: integer('How many slots lost their sessions.'),
    epoch: integer('The epoch of the owner table that continued without them.'),
    at: integer('When it happened, in ms since the epoch.'),
    reason: text('Why they were lost.'),
  })
  .describe('The last loss of sessions. It is reported for one day.')
  .readonly();

const service = z
  .object({
    name: text('The name of the service.'),
    stateful: z.boolean().describe("Whether it keeps its users' sessions in memory."),
    sharesSessions: z
      .boolean()
      .optional()
      .describe('Whether its affinity is only preferred, so that no session ends with an instance.'),
    wanted: integer('The desired number of instances.'),
    ready: integer('The number of ready instances.'),
    held: text('Why this worker has no instances.').exactOptional(),
    epoch: integer('The epoch of its owner table.').exactOptional(),
    copies: copies.exactOptional(),
    lost: loss.exactOptional(),
    rollout: rolloutStatusSchema.exactOptional(),
    verdicts: verdictsSchema.exactOptional(),
    instances: list(instance),
  })
  .describe('One service.')
  .readonly();

const member = z
  .object({
    id: text('The name of the server.'),
    role: text('primary or replica.'),
    state,
    address,
    pid,
    problem,
    gtid: text('Its replication position.').exactOptional(),
    behind: integer("A replica's lag in seconds.").exactOptional(),
    warnings: list(text('Something that works for now but needs attention.')).exactOptional(),
  })
  .describe('One database server.')
  .readonly();

const contract = z
  .object({
    state: z.enum(['pending', 'running', 'held', 'applied']).describe('pending, running, held or applied.'),
    files: list(text('The name of a migration file.')),
    reason: text('What it waits for, or what went wrong and how to fix it.'),
  })
  .describe("The active release's contract migrations, which wait until no older instance is left.")
  .readonly();

/** The status of each component. `components.ts` must have an entry for each, or it does not compile. */
export const COMPONENT_SCHEMAS = {
  database: z
    .object({
      topology: text('single, replication, galera, external or none.'),
      state,
      address,
      pid,
      problem,
      members: list(member).exactOptional(),
      comparison: comparisonStatusSchema.exactOptional(),
      failedOverFrom: text('For a few minutes after a failover: the primary that failed.').exactOptional(),
      failedOverAt: integer('When that failover happened, in ms since the epoch.').exactOptional(),
      switchingTo: text('During a switchover: the server that becomes the primary.').exactOptional(),
      commitsAlone: z.boolean().describe('It is set if writes do not wait for a replica.').exactOptional(),
    })
    .describe('The database, as the services see it.'),
  migrations: z
    .object({
      state: text('none, unknown, running, retry, held or applied.'),
      applied: integer('How many files are applied.'),
      pending: integer('How many files are not applied yet.'),
      problem,
      contract: contract.exactOptional(),
    })
    .describe('The schema migrations.'),
  ledger: z.object({ state, address, pid, problem }).describe('The ledger, if the application has one.'),
  backup: backupStatusSchema
    .extend({
      secretsLost: integer(
        'When generated secrets were found missing and generated again, in ms since the epoch.',
      ).exactOptional(),
      keyExported: z
        .boolean()
        .describe(
          'Whether the backup key has been exported. It is absent if `backup.encrypt` names other keys.',
        )
        .exactOptional(),
    })
    .describe('The backups, if the application has them.'),
  router: z.object({ state, pid, problem }).describe('The router.'),
} as const;

const wait = z
  .object({ part: text('A component, a service or an instance.'), reason: text('What it waits for.') })
  .describe('Something that is not ready yet.')
  .readonly();

const unresponsive = z
  .object({
    part: text('The process, or on a cluster its pod.'),
    component: text('The component that it belongs to, or controller.'),
    reason: text('What does not respond, and what is known of the cause.'),
  })
  .describe("One of Holdfast's own processes that does not respond. It is replaced if it hangs.")
  .readonly();

const maintenance = z
  .object({
    since: integer('When it was turned on, in ms since the epoch.'),
    bypass: text('The path of the link that lets a browser through.'),
    pending: list(text('What still runs or serves. Maintenance is in effect once nothing does.')),
  })
  .describe('It is present while maintenance is on.')
  .readonly();

const notifyTest = z
  .object({
    id: text('Identifies the request.'),
    ok: z.boolean().describe('Whether every URL that was called has accepted the call.'),
    results: list(text('What happened for one URL.')),
  })
  .describe('The result of the last `holdfast notify test`.')
  .readonly();

const notify = z
  .object({
    problem: text('Why messages or heartbeats are not delivered.').exactOptional(),
    test: notifyTest.exactOptional(),
  })
  .describe('The notifications, if the application has them.')
  .readonly();

export const STATUS_SCHEMA = z
  .object({
    name: text('The name of the application.'),
    url: text('The URL at which users reach it.').nullable(),
    state: z.enum(['ready', 'changing', 'failing']).describe('ready, changing or failing.'),
    idle: text('Why no service, job or ledger runs here, if none is meant to.').exactOptional(),
    maintenance: maintenance.exactOptional(),
    notify: notify.exactOptional(),
    lastRelease: releaseReportSchema.exactOptional(),
    services: list(service),
    jobs: list(jobStatusSchema).exactOptional(),
    ...COMPONENT_SCHEMAS,
    waiting: list(wait),
    unresponsive: list(unresponsive).exactOptional(),
    refusedPods: list(wait.describe('A pod that Kubernetes does not create, and its words.')).exactOptional(),
    acknowledge: list(text('A part of a standing warning that the user has accepted.')).exactOptional(),
    volumeProblem: text('Why a volume does not have the requested size or class.').exactOptional(),
    volumesWithoutBackup: list(
      text('The name of a volume, if the application has no backups.'),
    ).exactOptional(),
    silentNodes: list(text('A node that has pods of the App, and does not answer.')).exactOptional(),
    redundancy: list(
      text('A warning about pods that are missing or share a node, blocked probes or a slow API server.'),
    ).exactOptional(),
  })
  .partial({ ledger: true, backup: true })
  .readonly();

export type Status = z.infer<typeof STATUS_SCHEMA>;
export type ServiceStatus = z.infer<typeof service>;
export type InstanceStatus = z.infer<typeof instance>;
export type CopiesStatus = z.infer<typeof copies>;
export type MemberStatus = z.infer<typeof member>;
export type ContractStatus = z.infer<typeof contract>;
export type UnresponsiveProcess = z.infer<typeof unresponsive>;
export type NotifyStatus = z.infer<typeof notify>;
export type NotifyTest = z.infer<typeof notifyTest>;
export type ComponentName = keyof typeof COMPONENT_SCHEMAS;
