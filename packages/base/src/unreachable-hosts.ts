/**
 * Finds the remote hosts that no longer acknowledge this pod's TCP packets, from the kernel's connection table
 * (proc_net_tcp in the Linux documentation; `retrnsmt` counts unacknowledged timeouts). A kernel acknowledges on behalf
 * of a slow or frozen process, so only a dead or partitioned node stays silent. HAProxy can have the kernel abort such
 * connections (`tcp-ut`), but not for servers that are added at runtime, and that would also cut a client that reads slowly.
 */
import { readFile } from 'node:fs/promises';
import { endianness } from 'node:os';

const TABLES = ['/proc/self/net/tcp', '/proc/self/net/tcp6'];
const ESTABLISHED = '01';
const RETRANSMITS = '01';
const IPV4_MAPPED = '00000000000000000000ffff';

/** The remote end of a connection. The host is in the form that HAProxy and MariaDB print. */
export interface RemoteEnd {
  readonly host: string;
  readonly port: number;
}

/**
 * The IPv6 table is missing if the kernel has no IPv6. Reading the tables takes long on a host with much memory.
 * @param timeouts how many retransmission timeouts must have passed. They occur after 0.2, 0.6, 1.4, 3 and 6.2 s.
 */
export async function unreachableEnds(timeouts: number): Promise<RemoteEnd[]> {
  const texts = TABLES.map(async (path) => readFile(path, 'latin1').catch(() => ''));
  return (await Promise.all(texts)).flatMap((text) => unreachableEndsIn(text, endianness(), timeouts));
}

export function unreachableEndsIn(table: string, byteOrder: 'BE' | 'LE', least: number): RemoteEnd[] {
  return table.split('\n').flatMap((line) => {
    const [, , remote = '', state, , timer = '', timeouts = ''] = line.trim().split(/\s+/);
    const isSilent =
      state === ESTABLISHED && timer.startsWith(RETRANSMITS) && Number.parseInt(timeouts, 16) >= least;
    return isSilent ? [{ host: hostOf(remote, byteOrder), port: Number.parseInt(remote.slice(-4), 16) }] : [];
  });
}

/** Returns how many segments this pod has retransmitted, which is cheap to read. */
export async function retransmissions(): Promise<number> {
  const lines = (await readFile('/proc/self/net/snmp', 'latin1')).split('\n');
  const [names = [], values = []] = lines
    .filter((line) => line.startsWith('Tcp:'))
    .map((line) => line.split(' '));
  return Number(values[names.indexOf('RetransSegs')]);
}

/** Parses an address that is written as hex 32-bit words in host byte order, a colon, and the port. */
function hostOf(remote: string, byteOrder: 'BE' | 'LE'): string {
  const words = remote.slice(0, remote.indexOf(':')).match(/.{8}/g) ?? [];
  const bytes = Buffer.concat(
    words.map((word) => {
      const read = Buffer.from(word, 'hex');
      return byteOrder === 'LE' ? read.reverse() : read;
    }),
  );
  const isIpv4 = bytes.length === 4 || bytes.toString('hex').startsWith(IPV4_MAPPED);
  return isIpv4 ? bytes.subarray(-4).join('.') : ipv6(bytes);
}

/** Formats an IPv6 address in its canonical short form. */
function ipv6(bytes: Buffer): string {
  const groups = Array.from({ length: 8 }, (_, group) => bytes.readUInt16BE(group * 2).toString(16));
  return new URL(`http://[${groups.join(':')}]`).hostname.slice(1, -1);
}
