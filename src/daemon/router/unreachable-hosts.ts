/**
 * Finds the remote hosts that no longer acknowledge this pod's TCP packets, from the kernel's connection table
 * (proc_net_tcp in the Linux documentation; `retrnsmt` counts unacknowledged timeouts). A kernel acknowledges on behalf
 * of a slow or frozen process, so only a dead or partitioned node stays silent. HAProxy can have the kernel abort such
 * connections (`tcp-ut`), but not for servers that are added at runtime.
 */
import { readFile } from 'node:fs/promises';
import { endianness } from 'node:os';

/** The retransmission timeouts occur after 0.2, 0.6, 1.4 and 3 s. */
const TIMEOUTS = 4;
const TABLES = ['/proc/self/net/tcp', '/proc/self/net/tcp6'];
const ESTABLISHED = '01';
const RETRANSMITS = '01';

/** Returns the hosts in the form that HAProxy prints. The IPv6 table is missing if the kernel has no IPv6. */
export async function unreachableHosts(): Promise<ReadonlySet<string>> {
  const texts = TABLES.map(async (path) => readFile(path, 'latin1').catch(() => ''));
  return new Set((await Promise.all(texts)).flatMap((text) => unreachableHostsIn(text, endianness())));
}

/** Returns the remote addresses of connections that have gone unacknowledged for 3 s. */
export function unreachableHostsIn(table: string, byteOrder: 'BE' | 'LE'): string[] {
  return table.split('\n').flatMap((line) => {
    const [, , remote = '', state, , timer = '', timeouts = ''] = line.trim().split(/\s+/);
    const isSilent =
      state === ESTABLISHED && timer.startsWith(RETRANSMITS) && Number.parseInt(timeouts, 16) >= TIMEOUTS;
    return isSilent ? [hostOf(remote, byteOrder)] : [];
  });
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
  return bytes.length === 4 ? bytes.join('.') : ipv6(bytes);
}

/** Formats an IPv6 address in its canonical short form. */
function ipv6(bytes: Buffer): string {
  const groups = Array.from({ length: 8 }, (_, group) => bytes.readUInt16BE(group * 2).toString(16));
  return new URL(`http://[${groups.join(':')}]`).hostname.slice(1, -1);
}
