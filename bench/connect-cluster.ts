/** Compares PHP's connect, query and close through a pod's SQL proxy with a direct connection to the primary, which has to use TLS. */
import { execFile, execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { PORTS } from '@holdfast/kubernetes/drills';
import { parseConnectionUrl } from '@holdfast/mariadb';
import { startHoldfast } from '../e2e/kubernetes/support/holdfast.ts';
import { ReplicatedApp } from '../e2e/kubernetes/support/replicated-app.ts';
import type { Bench } from './bench.ts';
import { median, spread, type Measurement } from './measurement.ts';
import { OWN_CLUSTER } from './own-cluster.ts';

const SERVERS = 3;
const TURNS = 5;
const SECONDS = 3;
const WORKERS = [1, 8];

/** It prints how many rounds it has made. */
const WORKER = `
  $to = json_decode(getenv('TARGET'));
  $flags = $to->tls ? MYSQLI_CLIENT_SSL | MYSQLI_CLIENT_SSL_DONT_VERIFY_SERVER_CERT : 0;
  for ($end = microtime(true) + ${SECONDS}, $rounds = 0; microtime(true) < $end; $rounds++) {
    $db = mysqli_init();
    $db->real_connect($to->host, $to->user, $to->password, $to->database, $to->port, null, $flags);
    $db->query('SELECT id FROM written WHERE id = 7');
    $db->close();
  }
  echo $rounds;`;

export const connectCluster: Bench = {
  title: "PHP's connect, query and close in a pod, beside a direct connection with TLS",
  async run(progress) {
    execFileSync(join(import.meta.dirname, '..', 'test', 'cluster', 'prepare'), { stdio: 'ignore' });
    await using holdfast = await startHoldfast({ nodes: SERVERS, env: OWN_CLUSTER });
    await using app = await ReplicatedApp.start(holdfast, 'connect', {
      topology: 'replication',
      instances: SERVERS,
    });
    await app.well(SERVERS);
    const { pid, env } = await app.instance();
    const proxied = { ...parseConnectionUrl(env['DATABASE_URL'] ?? ''), tls: false };
    const direct = { ...proxied, host: (await app.primary()).status?.podIP, port: PORTS.member, tls: true };
    const measurements: Measurement[] = [];
    for (const workers of WORKERS) {
      const own: number[] = [];
      const peer: number[] = [];
      for (let turn = 0; turn < TURNS; turn += 1) {
        peer.push(await microsecondsOf(pid, direct, workers));
        own.push(await microsecondsOf(pid, proxied, workers));
        progress(`${workers} workers, turn ${turn + 1} of ${TURNS}`);
      }
      measurements.push({
        name: `connect-cluster.${workers}`,
        value: median(own),
        unit: 'µs',
        peer: median(peer),
        goal: median(peer) / 2,
        about: `${spread(own)} turns of ${SECONDS} s; directly ${spread(peer)}`,
      });
    }
    return measurements;
  },
};

/** Runs this machine's PHP in the network of a process, and returns the time for one round. */
async function microsecondsOf(pid: number, target: object, workers: number): Promise<number> {
  const env = { PATH: process.env['PATH'], TARGET: JSON.stringify(target) };
  const work = async (): Promise<number> => {
    const args = ['--net', `--target=${pid}`, 'php', '-r', WORKER];
    return Number((await promisify(execFile)('nsenter', args, { env })).stdout);
  };
  const rounds = await Promise.all(Array.from({ length: workers }, work));
  return (1e6 * SECONDS) / rounds.reduce((sum, count) => sum + count, 0);
}
