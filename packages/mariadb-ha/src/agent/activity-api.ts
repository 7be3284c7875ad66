/**
 * The part of an agent's API that is about statements. SQL proxies report theirs to `/statements`. On `/activity`, whoever knows the
 * migrator's password can rank them, and list and end the server's connections.
 */
import { join } from 'node:path';
import * as z from 'zod';
import { httpListener, serve } from '@holdfast/base/calls';
import { isMigratorUser, serviceOf } from '@holdfast/mariadb/accounts';
import {
  ACTIVITY_PATH,
  PROOF_HEADER,
  provesWatch,
  schemaChangedAt,
  serverActivity,
  type ServerActivity,
} from '@holdfast/mariadb/activity';
import { provenAccount } from '@holdfast/sql-proxy/agent';
import {
  QueryStore,
  rankQueries,
  STATEMENTS_PATH,
  type QueryRanking,
  type RankingRequest,
} from '@holdfast/sql-proxy/statistics';
import { serverPaths } from '../server/server-config.ts';
import { parseAccounts, readAccountFiles } from '../accounts/account-files.ts';
import type { AgentSettings } from './agent-settings.ts';
import { headerOf, jsonBody, type Exchange, type Routes } from './routes.ts';
import { applicationAccounts, type DatabaseAccounts } from '../accounts/database-accounts.ts';

export interface AgentActivity extends ServerActivity {
  /** When it began to record, in ms since the epoch. */
  recordsSince(): number;
  queries(request: RankingRequest): Promise<QueryRanking>;
}

const MAX_CALL_BYTES = 1_024;
const MAX_REPORT_BYTES = 4 << 20;

const amount = z.number().nonnegative();
const name = z.string().max(1_000);
const step = z.object({ table: name, type: name, key: name, rows: amount, extra: name });
const reportSchema = z.object({
  service: z.string().regex(/^[a-z0-9-]{1,63}$/),
  span: amount,
  statements: z.array(
    z.object({
      version: z.string().max(64),
      shape: z.string().max(4_096),
      count: amount,
      time: amount,
      buckets: z.record(z.string().regex(/^-?\d{1,2}$|^1[0-2]\d$/), amount),
      places: z.record(z.string().regex(/^[a-z]{1,16}$/), amount).optional(),
      examination: z
        .object({ plan: z.array(step).max(200), rows: amount, isEstimated: z.boolean() })
        .optional(),
    }),
  ),
});

export function activityApi({
  database,
  accountsFolder,
  dataFolder,
  scratchFolder,
}: Pick<AgentSettings, 'database' | 'accountsFolder' | 'dataFolder' | 'scratchFolder'>): Routes {
  const accounts = (): DatabaseAccounts => parseAccounts(database, readAccountFiles(accountsFolder));
  const store = new QueryStore(Date.now());
  const activity: AgentActivity = {
    ...serverActivity(join(scratchFolder, 'mariadb.sock'), () => accounts().admin),
    recordsSince: () => store.since,
    queries: async (request) =>
      rankQueries(store, request, {
        schemaChangedAt: await schemaChangedAt(serverPaths(dataFolder).data, database),
        now: Date.now(),
      }),
  };
  const listener = httpListener(serve(activity, MAX_CALL_BYTES));
  return {
    [`POST ${ACTIVITY_PATH}`]: (c: Exchange) =>
      provesWatch(headerOf(c, PROOF_HEADER) ?? '', accounts().migrator)
        ? listener(c.request, c.response)
        : ['only for the migrator', 403],
    [`POST ${STATEMENTS_PATH}`]: async (c: Exchange) => {
      const account = provenAccount(applicationAccounts(accounts()), headerOf(c, PROOF_HEADER) ?? '');
      if (account === undefined) return ['the agent does not know this account', 403];
      const report = reportSchema.safeParse(await jsonBody(c, MAX_REPORT_BYTES));
      if (!report.success) return ['this is no report of statements', 400];
      // Services with `changesSchema` share the migrator's account. The others can report only as themselves.
      store.add(
        isMigratorUser(account.user) ? report.data.service : serviceOf(account.user),
        report.data,
        Date.now(),
      );
      return ['', 204];
    },
  };
}
