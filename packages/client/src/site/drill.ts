/** Rehearses a forced promotion on a scratch copy of a replica site. The primary site notices nothing. */
import { forcedLoss, type Rehearsal } from '@holdfast/backup/site';
import { messageOf, OperationError, UserError } from '@holdfast/base';
import { counted } from '@holdfast/base/text';
import { connect } from '../connect.ts';
import type { Target } from '../app-client.ts';
import type { ShowProgress } from '../backup/backup-access.ts';
import { promotionBlockers } from './blockers.ts';
import { caveatsOf } from './promotion.ts';
import { inspectPrimary, siteRequest } from './replica.ts';

export const LOSE_SITE_DRILL = {
  name: 'lose-site',
  does: 'at a replica site: promotes a scratch copy, opens the secrets and tries the store; `all` leaves it out',
  noticed: 'nothing; the replica stops following while its database is read',
} as const;

export interface LoseSiteReport extends Readonly<Record<'found' | 'notShown' | 'wrong', readonly string[]>> {
  readonly name: string;
  readonly passed: boolean;
}

export async function runLoseSiteDrill(target: Target, progress: ShowProgress): Promise<LoseSiteReport> {
  const client = await connect(target);
  const access = await client.backup();
  const { app } = access;
  const inspection = await inspectPrimary(access, [], target);
  if (inspection.state === undefined)
    throw new UserError(
      "no key of this site opens the primary site's secrets. Run: holdfast site follow --key FILE",
    );
  const { status } = await siteRequest(access, { kind: 'status' }, target);
  const blockers = await promotionBlockers({ target, client, app, inspection });
  const refusal = await siteRequest(access, { kind: 'probe' }, target).then(() => undefined, messageOf);
  const { comparison, rehearsal } = await siteRequest(access, { kind: 'rehearse' }, target, progress);
  if (comparison === undefined || rehearsal === undefined)
    throw new OperationError('the backup process returned no result of the rehearsal');
  const { rows, differences } = comparison;
  const wrong = [
    ...(status.state === 'ready' ? [] : [status.problem ?? 'this site is not up to date yet']),
    ...blockers,
    ...differences,
    ...rehearsal.problems,
  ];
  return {
    name: LOSE_SITE_DRILL.name,
    passed: wrong.length === 0,
    found: [
      `${counted(rows, 'row')} were compared with a restore, and the secrets open`,
      describeRehearsal(rehearsal),
      ...(status.site ? [forcedLoss(status.site)] : []),
      ...caveatsOf(app, inspection, false),
    ],
    notShown: [
      'that the services start here',
      ...(refusal === undefined
        ? []
        : [`that this site may write to the store, as a promotion must: ${refusal}`]),
    ],
    wrong,
  };
}

function describeRehearsal({ transactions, files, restoreReason }: Rehearsal): string {
  const rest = `a scratch copy was promoted, with the last ${counted(transactions, 'transaction')} and ${counted(files, 'file')}`;
  return restoreReason === undefined ? rest : `${rest}. That took a whole restore, because ${restoreReason}`;
}
