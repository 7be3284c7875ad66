/** Gives a replica site's database the data of a point, by an ordinary restore. Until the swap it keeps what it has. */
import { UserError } from '@holdfast/base';
import { printable } from '@holdfast/base/text';
import type { RestorePlan } from '../restore/plan-restore.ts';
import { positionAt } from './position.ts';
import { openScratch, restoreAside } from '../restore/restore-aside.ts';
import { swapIn, requirePrimary } from '../restore/swap.ts';
import type { History } from '../archive/history.ts';
import { restoreData } from '../restore/restore-data.ts';
import type { Work } from '../restore/work.ts';
import { describeOmitted } from '../messages.ts';

export interface SeedRequest {
  readonly history: History;
  readonly plan: RestorePlan;
  /** The present data is this site's own, and not a copy of the archive's. */
  readonly keepsReplaced: boolean;
  /** It is called before data is used in which a table may have other values. */
  readonly onInexact?: () => Promise<void>;
}

export async function seed(
  { history, plan, keepsReplaced, onInexact }: SeedRequest,
  work: Work,
): Promise<void> {
  requireTables(plan);
  const { sequence } = await requirePrimary(work);
  const position = JSON.stringify(
    positionAt(await history.archive.header(plan.point.entry), plan.point.sequence),
  );
  await using scratch = await openScratch(work);
  const request = {
    plan,
    scratch,
    sequence,
    position,
    holdsMigrations: false,
    isCopy: true,
    flush: () => Promise.resolve(),
  };
  const { number, inexact = [] } = await restoreData(history, request, work);
  if (warnOfValues(plan, inexact, work)) await onInexact?.();
  await swapIn(scratch, number, work);
  await settleReplaced(number, keepsReplaced, work);
}

/** Restores as `seed` does, and throws the result away. */
export async function trySeed({ history, plan }: SeedRequest, work: Work): Promise<void> {
  requireTables(plan);
  await using scratch = await openScratch(work);
  const routes = await history.routes(plan.point);
  await restoreAside(
    history.archive,
    { routes, scratch, use: async ({ dependent }) => warnOfValues(plan, dependent, work) },
    work,
  );
}

/** Each write to a missing table would fail here, and lead to another restore. */
function requireTables({ omitted = [] }: RestorePlan): void {
  const [missing] = describeOmitted(omitted.filter(({ cause }) => cause === 'directory'));
  if (missing !== undefined) throw new UserError(missing);
}

/** Returns whether there was anything to warn of. */
function warnOfValues(
  { failedOver }: RestorePlan,
  statements: readonly { readonly table: string }[],
  { warn }: Work,
): boolean {
  const tables = new Set(statements.map(({ table }) => table));
  if (failedOver !== undefined) tables.add(failedOver);
  for (const table of tables)
    warn(
      `the table ${printable(table)} may have other values than at the primary site, which a schema change computed`,
    );
  return tables.size > 0;
}

async function settleReplaced(number: number, keepsReplaced: boolean, work: Work): Promise<void> {
  for (const server of await work.installation.servers()) {
    const { replaced } = await server.describe().catch(() => ({ replaced: [] }));
    const folder = replaced?.find(({ restore }) => restore === number)?.folder;
    if (folder === undefined) continue;
    if (keepsReplaced)
      work.warn(`the former data stays in ${folder} of ${server.id}. Delete it when you no longer need it`);
    else await server.discard({ restore: number });
  }
}
