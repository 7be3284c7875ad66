/**
 * Runs HAProxy beside a member to route clients to the primary or a replica. It serves for as long as the agent runs,
 * even while the member's own server is down.
 */
import { isIP } from 'node:net';
import { join } from 'node:path';
import { messageOf, sleep, type Log } from '@holdfast/base';
import { RuntimeSocket } from '@holdfast/base/haproxy';
import { probeHaproxy, type ChildWatch } from '@holdfast/base/liveness';
import {
  addressCommands,
  addServerCommands,
  disableCommands,
  type ProxySpec,
} from '../cluster/proxy-config.ts';
import { writeProxyFiles } from '../cluster/proxy-files.ts';
import { startTool } from '../programs/tools.ts';

/** The delay after a command that HAProxy has not taken, and before it is restarted, in ms. */
const RETRY_DELAY = 100;
const RESTART_DELAY = 500;

export const PROXY_TITLE = 'the HAProxy in front of the database';

export interface MemberProxyOptions extends Pick<
  ProxySpec,
  'host' | 'writePort' | 'readPort' | 'primaryPort' | 'isMultiPrimary' | 'members' | 'failoverTimeout'
> {
  /** The folder for HAProxy's configuration and socket. */
  readonly folder: string;
  readonly searchPath: string;
  /** Returns a member's current address. */
  readonly addressOf: (id: string) => string | undefined;
  /** Resolves when an address or the members may have changed, and after a second at the latest. */
  readonly untilChanged: (signal: AbortSignal) => Promise<void>;
  /** Returns the current members, which can be more than `members`. */
  readonly currentMembers?: () => ProxySpec['members'] | undefined;
  readonly log: Log;
  readonly children: ChildWatch;
}

export function memberProxySocket(folder: string): string {
  return join(folder, 'proxy.sock');
}

/** Runs until the signal is aborted. */
export async function runMemberProxy(deps: MemberProxyOptions, signal: AbortSignal): Promise<void> {
  const { folder, searchPath, log } = deps;
  const file = join(folder, 'proxy.cfg');
  const socket = memberProxySocket(folder);
  await writeProxyFiles(file, { ...deps, socket });
  while (!signal.aborted) {
    const over = new AbortController();
    const updating = syncAddresses(deps, new RuntimeSocket(socket), AbortSignal.any([signal, over.signal]));
    const haproxy = startTool(['haproxy', '-db', '-f', file], { searchPath, scratch: folder }, signal);
    void deps.children.watch(PROXY_TITLE, haproxy.child, (probed) => probeHaproxy([socket], probed));
    await haproxy.done.catch((error: unknown) => {
      if (!signal.aborted) log(`the proxy has exited: ${messageOf(error)}`, 'warn');
    });
    over.abort();
    await updating;
    await sleep(RESTART_DELAY, signal);
  }
}

async function syncAddresses(
  options: MemberProxyOptions,
  socket: RuntimeSocket,
  signal: AbortSignal,
): Promise<void> {
  const { members, currentMembers, addressOf, untilChanged } = options;
  const listed = new Set(members.map(({ id }) => id));
  const known = new Map<string, string>();
  // HAProxy may not be listening yet.
  const send = (commands: readonly string[]): Promise<boolean> =>
    socket.ask(commands.join('; '), signal).then(
      () => true,
      () => false,
    );
  const isNew = (id: string, host: string | undefined): host is string =>
    host !== undefined && isIP(host) !== 0 && host !== known.get(id);
  const update = async ({ id, port, agentPort }: ProxySpec['members'][number]): Promise<void> => {
    const host = addressOf(id);
    if (!isNew(id, host)) return;
    const added = listed.has(id) ? [] : addServerCommands({ id, host, port, agentPort }, options);
    if (!(await send([...added, ...addressCommands({ id, host, port }, options)]))) return;
    listed.add(id);
    known.set(id, host);
  };
  while (!signal.aborted) {
    const current = currentMembers?.() ?? members;
    for (const member of current) await update(member);
    const removed = [...known.keys()].filter((id) => current.every((member) => member.id !== id));
    for (const id of removed) if (await send(disableCommands(id, options))) known.delete(id);
    // An address may also have changed while the commands were sent.
    const isBehind = ({ id }: ProxySpec['members'][number]): boolean => isNew(id, addressOf(id));
    await ((currentMembers?.() ?? members).some(isBehind)
      ? sleep(RETRY_DELAY, signal)
      : untilChanged(signal));
  }
}
