/** Finds out from /proc which process has which TCP sockets. Other users' processes are not visible. */
import { readdirSync, readlinkSync } from 'node:fs';
import { orUndefined } from './or-undefined.ts';
import { readProcFile } from './process-usage.ts';

/** States in /proc/net/tcp (proc(5)). */
const ESTABLISHED = '01';
const LISTEN = '0A';

/** The address is a listener's own, or a connection's remote one. */
interface TcpSocket {
  /** 4 or 16 bytes in hex, as 32-bit words in host byte order. */
  readonly address: string;
  readonly port: number;
  /** The socket's name as it appears in /proc/PID/fd. */
  readonly socket: string;
}

/** Returns the program that listens on `port`, such as `nginx (pid 812)`, or undefined if it is not visible. */
export function portHolder(port: number): string | undefined {
  const sockets = new Set(socketsIn(LISTEN).flatMap((one) => (one.port === port ? [one.socket] : [])));
  if (sockets.size === 0) return undefined;
  for (const pid of readdirSync('/proc').filter((name) => /^\d+$/.test(name)))
    if (openFiles(pid).some((file) => sockets.has(file))) return `${nameOf(pid)} (pid ${pid})`;
  return undefined;
}

/**
 * Returns the addresses that these processes listen on, such as `127.0.0.1:3000`, or `*:3000` for the wildcard address.
 */
export function listenedOn(pids: readonly number[]): string[] {
  return [...new Set(addressesOf(pids, socketsIn(LISTEN)))];
}

/** Returns the remote address of each open connection of these processes, such as `127.0.0.1:3000` or `[fd00::1]:80`. */
export function connectedTo(pids: readonly number[]): string[] {
  return pids.flatMap((pid) => addressesOf([pid], socketsIn(ESTABLISHED, `/proc/${pid}/net`)));
}

function addressesOf(pids: readonly number[], sockets: readonly TcpSocket[]): string[] {
  const files = new Set(pids.flatMap((pid) => openFiles(String(pid))));
  const own = sockets.filter(({ socket }) => files.has(socket));
  return own.map(({ address, port }) => `${addressText(address)}:${port}`);
}

function socketsIn(state: string, folder = '/proc/net'): TcpSocket[] {
  return ['tcp', 'tcp6'].flatMap((table) =>
    readProcFile(`${folder}/${table}`)
      .split('\n')
      .slice(1)
      .map((line) => line.trim().split(/\s+/))
      .filter((fields) => fields[3] === state)
      .map((fields) => {
        const [address = '', port = ''] = fields[state === LISTEN ? 1 : 2]?.split(':') ?? [];
        return { address, port: Number.parseInt(port, 16), socket: `socket:[${fields[9] ?? ''}]` };
      }),
  );
}

/** The prefix of an IPv4-mapped IPv6 address, which Java listens on. */
const MAPPED = Buffer.from('00000000000000000000ffff', 'hex');

function addressText(hex: string): string {
  const whole = Buffer.from(hex, 'hex').swap32();
  const bytes = whole.subarray(0, MAPPED.length).equals(MAPPED) ? whole.subarray(MAPPED.length) : whole;
  if (bytes.every((byte) => byte === 0)) return '*';
  if (bytes.length === 4) return bytes.join('.');
  return new URL(`http://[${bytes.toString('hex').replaceAll(/(....)(?=.)/g, '$1:')}]`).hostname;
}

function openFiles(pid: string): string[] {
  const folder = `/proc/${pid}/fd`;
  // The process may belong to another user or have exited, and a file may have been closed since it was listed.
  return orNone(() => readdirSync(folder)).flatMap((fd) => orNone(() => [readlinkSync(`${folder}/${fd}`)]));
}

function orNone(read: () => string[]): string[] {
  return orUndefined(read) ?? [];
}

function nameOf(pid: string): string {
  return readProcFile(`/proc/${pid}/comm`).trim();
}
