/**
 * Reaches the database of an application on a cluster by running commands in one of its pods. That needs neither kubectl nor
 * a MariaDB client here, and only one permission. Port forwarding would need a client, and the Secret too.
 */
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { ReadStream } from 'node:tty';
import { messageOf, OperationError, UserError, valueAt } from '@holdfast/base';
import { listen, type Target, type UrlRequest } from '@holdfast/client';
import { directAccess, type SqlAccess } from '@holdfast/client/database';
import { isForbidden, RESOURCE_TYPES, type ExecStreams } from '@holdfast/kube';
import { connectionUrl, separateUrls } from '@holdfast/mariadb';
import { migratorOf, migratorUser } from '@holdfast/mariadb/accounts';
import { hasSeveralServers } from '@holdfast/mariadb/options';
import { requireDatabase, type App, type ValueSource } from '@holdfast/spec';
import { PORTS, writePort } from '../platform/objects/names.ts';
import type { Pod, Secret } from '../platform/observe/kinds.ts';
import { readDefinition } from './read-definition.ts';
import { readyPods } from './app-pods.ts';
import type { ClusterApp } from './connection.ts';
import { runScript, type ExecScript } from './run-script.ts';

type Exec = (script: string, args: readonly string[], streams: ExecStreams) => Promise<number | undefined>;

/** The password is read in the pod, because a command's arguments end up in the API server's audit log. */
function printPassword(user: string): string {
  return `cat "$HOLDFAST_ACCOUNTS_FOLDER/${user}"`;
}

/** Kubernetes leaves a command running when its client disappears, but closes its stdin. Then nothing reads the shell's output either. */
const UNTIL_STDIN_CLOSES = '"$@" & program=$!; (cat; kill $program $$) <&0 >/dev/null 2>&1 & wait $program';

/** Connects stdin and stdout to a TCP address, until either side closes. */
const RELAY = 'exec 3<>"/dev/tcp/$1/$2" || exit; cat <&0 >&3 & cat <&3 & wait -n; kill $(jobs -p)';

/** @throws UserError when the application has no database, or the user may not run commands in its pods */
export async function clusterAccess(
  cluster: ClusterApp,
  target: Target,
  { read = false, database: name }: UrlRequest = {},
): Promise<SqlAccess> {
  const { object, app } = await readDefinition(cluster);
  const { database } = app;
  if (database === undefined) throw new UserError('the application has no database');
  const chosen = requireDatabase(app, name);
  if (database.topology === 'external') {
    // The replicas' URLs name the main database.
    const source = (read && chosen.isMain ? database.replicas : undefined) ?? chosen.url ?? database.url;
    return directAccess(app, await externalUrl(cluster, source), target);
  }
  const user = migratorOf(chosen.name, database.name);
  const setUp = `export MYSQL_PWD="$(${printPassword(user)})" LANG=C.UTF-8 MYSQL_HISTFILE=/dev/null`;
  const pod = await choosePod(cluster, valueAt(object.status, 'database', 'members'));
  const exec: Exec = (script, args, streams) =>
    cluster.client
      .exec(
        { pod: pod.metadata, container: 'database', command: ['bash', '-c', script, 'bash', ...args] },
        streams,
      )
      .catch(requireExec);
  // Each pod's proxy leads to the primary or to a replica, and listens only on the pod's own address.
  const host = pod.status?.podIP ?? '';
  const port = String(portOf(app, pod, read));
  const password = await readPassword(exec, pod, user);
  const relay = await listen(async (socket, signal) => {
    const streams = { stdin: socket, stdout: socket, stderr: new PassThrough().resume(), signal };
    await exec(RELAY, [host, port], streams).catch((error: unknown) => target.notify(messageOf(error)));
  });
  const login = [
    '--no-defaults',
    '--protocol=tcp',
    '--skip-ssl',
    `--host=${host}`,
    `--port=${port}`,
    `--user=${user}`,
  ];
  return {
    app,
    url: connectionUrl({
      user,
      password,
      host: '127.0.0.1',
      port: relay.port,
      database: chosen.name,
    }),
    async run(program, args, streams) {
      // Without an input, the end of stdin tells the script that the client has gone.
      const how =
        streams.stdin === undefined
          ? { script: `${setUp}; ${UNTIL_STDIN_CLOSES}`, linger: 'wait' }
          : { script: `${setUp}; ${streams.terminal ? 'exec ' : ''}"$@"` };
      const withLogin: ExecScript = (script, to) => exec(script, [program, ...login, ...args], to);
      // In raw mode, keys such as Ctrl-C reach the pod's terminal.
      const keyboard = streams.terminal && (streams.stdin as ReadStream).setRawMode(true);
      try {
        return await runScript(withLogin, how, { ...streams, signal: target.interrupted });
      } finally {
        keyboard?.setRawMode(false);
      }
    },
    [Symbol.asyncDispose]: relay.close,
  };
}

/** The pod may still be a single server, whose tables have to be fixed before it can become what the App asks for. */
function portOf(app: App, { spec }: Pod, read: boolean): number {
  const port = read && hasSeveralServers(app.database) ? PORTS.databaseReads : writePort(app, migratorUser);
  const ports = spec.containers?.flatMap((container) => container.ports ?? []) ?? [];
  return ports.some(({ containerPort }) => containerPort === port) ? port : PORTS.database;
}

/** Prefers the primary's pod, because then no other pod's restart can break the connection. */
async function choosePod(cluster: ClusterApp, members: unknown): Promise<Pod> {
  const ready = await readyPods(cluster.client, cluster.ref, 'database');
  const primary: unknown =
    Array.isArray(members) && members.find((one) => valueAt(one, 'role') === 'primary');
  const pod = ready.find(({ metadata }) => metadata.name === valueAt(primary, 'id')) ?? ready[0];
  if (pod !== undefined) return pod;
  throw new OperationError(
    `no database pod of ${cluster.ref.name} is ready. See: holdfast status --context NAME`,
  );
}

async function readPassword(exec: Exec, { metadata }: Pod, user: string): Promise<string> {
  const stdout = new PassThrough();
  const password = text(stdout);
  const code = await exec(printPassword(user), [], { stdout, stderr: new PassThrough().resume() });
  stdout.end();
  if (code === 0) return (await password).replace(/\r?\n$/, '');
  throw new OperationError(`the migrator's password could not be read in pod ${metadata.name}`);
}

export function requireExec(error: unknown): never {
  if (!isForbidden(error)) throw error;
  throw new UserError(`${error.message}. This command needs the verbs get and create on pods/exec`);
}

/** An external server has no pod, so it is reached from this machine. */
async function externalUrl({ client, ref }: ClusterApp, source: ValueSource): Promise<string> {
  let urls = source.kind === 'value' ? source.value : '';
  if (source.kind === 'secret') {
    const secret = await client.get<Secret>(RESOURCE_TYPES.Secret, { ...ref, name: source.secret });
    urls = Buffer.from(secret?.data?.[source.key] ?? '', 'base64').toString();
  }
  const [url] = separateUrls(urls);
  if (url !== undefined) return url;
  throw new UserError(
    `the URL of the external database is missing. Check the Secret that database.url names`,
  );
}
