/**
 * `npm run bench -- [NAME...] [--json]` runs benchmarks and reports the results. A missed goal is reported but still
 * exits with 0. An unknown name exits with 2.
 */
import { parseArgs } from 'node:util';
import { apps } from './apps.ts';
import { backfill } from './backfill.ts';
import { backup } from './backup.ts';
import type { Bench } from './bench.ts';
import { commands } from './commands.ts';
import { continuity } from './continuity.ts';
import { connectCluster } from './connect-cluster.ts';
import { databaseCluster } from './database-cluster.ts';
import { databaseRest } from './database-rest.ts';
import { database, galera } from './database.ts';
import { deploy } from './deploy.ts';
import { down } from './down.ts';
import { firstUse } from './first-use.ts';
import { handoff } from './handoff.ts';
import { idle } from './idle.ts';
import { importBench } from './import.ts';
import { kill } from './kill.ts';
import { kubernetes } from './kubernetes.ts';
import { ledgerMany } from './ledger-many.ts';
import { ledgerServers } from './ledger-servers.ts';
import { ledgerSize } from './ledger-size.ts';
import { ledger } from './ledger.ts';
import { lostControlNode, lostNode } from './lost-node.ts';
import { migration, migrationSize } from './migration.ts';
import { operations, operationsCluster } from './operations.ts';
import { overload } from './overload.ts';
import { pods } from './pods.ts';
import { reported, type Measurement } from './measurement.ts';
import { describeMachine, measureNoise } from './noise.ts';
import { replay } from './replay.ts';
import { galeraWrites, replicationWrites } from './replicated-writes.ts';
import { renderTable } from './report.ts';
import { percentiles, router } from './router.ts';
import { routing } from './routing.ts';
import { session } from './session.ts';
import { settings } from './settings.ts';
import { size } from './size.ts';
import { queryStatistics, sqlProxy, sqlProxyBeside } from './sql-proxy.ts';
import { readsWordpress } from './reads-wordpress.ts';
import { reads } from './reads.ts';
import { databases } from './databases.ts';
import { tables } from './tables.ts';
import { up } from './up.ts';
import { verify } from './verify.ts';
import { volumes } from './volumes.ts';
import { writers } from './writers.ts';
import { siteMove, sites } from './sites.ts';

const benches: Readonly<Record<string, Bench>> = {
  up,
  down,
  kill,
  idle,
  commands,
  router,
  percentiles,
  routing,
  session,
  'sql-proxy': sqlProxy,
  'sql-proxy-beside': sqlProxyBeside,
  'query-statistics': queryStatistics,
  handoff,
  size,
  databases,
  reads,
  'reads-wordpress': readsWordpress,
  tables,
  operations,
  'first-use': firstUse,
  ledger,
  'ledger-servers': ledgerServers,
  'ledger-size': ledgerSize,
  'ledger-many': ledgerMany,
  'lost-node': lostNode,
  'lost-control-node': lostControlNode,
  migration,
  'migration-size': migrationSize,
  backfill,
  continuity,
  database,
  'database-rest': databaseRest,
  galera,
  'replication-writes': replicationWrites,
  'galera-writes': galeraWrites,
  writers,
  settings,
  import: importBench,
  verify,
  backup,
  replay,
  sites,
  'site-move': siteMove,
  volumes,
  overload,
  'connect-cluster': connectCluster,
  'database-cluster': databaseCluster,
  kubernetes,
  'operations-cluster': operationsCluster,
  pods,
  deploy,
  apps,
};

async function main(args: string[]): Promise<number> {
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: { json: { type: 'boolean', default: false } },
  });
  const unknown = positionals.filter((name) => !Object.hasOwn(benches, name));
  if (unknown.length > 0) {
    const known = Object.entries(benches).map(([name, { title }]) => `  ${name.padEnd(18)} ${title}`);
    say(`Unknown benchmark: ${unknown.join(', ')}. The benchmarks are:\n${known.join('\n')}`);
    return 2;
  }
  say(describeMachine());
  const chosen = Object.entries(benches).filter(
    ([name]) => positionals.length === 0 || positionals.includes(name),
  );
  const measurements = measureNoise();
  if (values.json) measurements.forEach(printJson);
  for (const [name, bench] of chosen) {
    say(`\n${name}: ${bench.title}`);
    const found = await bench.run((text) => say(`  ${text}`));
    if (values.json) found.forEach(printJson);
    measurements.push(...found);
  }
  if (!values.json) process.stdout.write(`\n${renderTable(measurements)}`);
  return 0;
}

/** Writes to stderr, so that stdout has only results. */
function say(text: string): void {
  process.stderr.write(`${text}\n`);
}

function printJson(measurement: Measurement): void {
  process.stdout.write(`${JSON.stringify(reported(measurement))}\n`);
}

// A connection into a network namespace that is gone would keep the process alive for minutes.
process.exit(await main(process.argv.slice(2)));
