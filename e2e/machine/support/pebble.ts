/**
 * Pebble, the ACME test server, on loopback. Its own DNS server resolves every name to this machine, so no order and no
 * challenge leaves this machine.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { appendFile, mkdtemp, rm, writeFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { makeCertificate } from '@holdfast/testing/certificates';
import { freePort } from '@holdfast/testing/free-port';
import { eventually, HOST } from '@holdfast/router/testing/haproxy';
import { keepLog } from '@holdfast/testing/kept-logs';

export interface Pebble extends AsyncDisposable {
  readonly directory: string;
  /** The certificate of Pebble's API and its root certificate, for NODE_EXTRA_CA_CERTS. */
  readonly trustFile: string;
  readonly root: string;
  /** The address of its DNS server. */
  readonly dns: string;
  /** Returns how many certificates it has issued. */
  issued(): number;
  /** Stops the certificate authority. */
  stop(): Promise<void>;
}

export interface PebbleOptions {
  /** The port to which it sends HTTP-01 challenges, instead of 80. */
  readonly httpPort: number;
  /** The lifetime of its certificates. */
  readonly seconds: number;
  /** The address of this machine that every name resolves to. */
  readonly address?: string;
}

export async function startPebble({
  httpPort,
  seconds,
  address = '127.0.0.1',
}: PebbleOptions): Promise<Pebble> {
  await using starting = new AsyncDisposableStack();
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-pebble-'));
  starting.defer(() => rm(folder, { recursive: true, force: true }));
  const at = async (): Promise<string> => `${HOST}:${await freePort()}`;
  const api = await at();
  const management = await at();
  const dns = await at();
  const dnsManagement = await at();
  const own = await makeCertificate('pebble', { names: `IP:${HOST}` });
  const trustFile = join(folder, 'trust.pem');
  const pem = join(folder, 'own.pem');
  const config = join(folder, 'config');
  await writeFile(pem, own.pem);
  const addresses = { listenAddress: api, managementListenAddress: management, httpPort };
  const pebble = { ...addresses, certificate: pem, privateKey: pem, certificateValidityPeriod: seconds };
  await writeFile(config, JSON.stringify({ pebble }));
  let log = '';
  starting.defer(() => keepLog('pebble', log));
  const run = (program: string, args: readonly string[]): ChildProcess => {
    const child = spawn(program, args, { env: { PATH: process.env['PATH'], PEBBLE_VA_NOSLEEP: '1' } });
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (part: Buffer) => (log += String(part)));
    starting.defer(() => stop(child));
    return child;
  };
  const off = ['-http01=', '-https01=', '-tlsalpn01=', '-defaultIPv6='];
  run('pebble-challtestsrv', [
    ...off,
    `-defaultIPv4=${address}`,
    `-dns01=${dns}`,
    `-management=${dnsManagement}`,
  ]);
  const authority = run('pebble', ['-config', config, '-dnsserver', dns]);
  let root = '';
  await eventually('Pebble responds', async () => {
    if (authority.exitCode !== null) throw new Error(`Pebble has exited: ${log}`);
    root = await read(`https://${management}/roots/0`, own.certificate).catch(() => '');
    return root !== '';
  });
  await appendFile(trustFile, own.certificate + root);
  const resources = starting.move();
  return {
    directory: `https://${api}/dir`,
    trustFile,
    root,
    dns,
    issued: () => log.split('Issued certificate serial').length - 1,
    stop: () => stop(authority),
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

async function read(url: string, ca: string): Promise<string> {
  const [response] = (await once(get(url, { ca, agent: false }), 'response')) as [IncomingMessage];
  return text(response);
}

async function stop(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  child.kill('SIGKILL');
  await once(child, 'exit');
}
