/**
 * Closes the connections of clients whose node is lost, so that their open transactions release their locks. TCP keepalive finds those
 * that have acknowledged everything. Within a transaction the last response is usually unacknowledged, and the kernel then retransmits it
 * for a quarter of an hour instead.
 */
import { messageOf, sleep, untilTick, type Log } from '@holdfast/base';
import { RuntimeSocket } from '@holdfast/base/haproxy';
import { retransmissions, unreachableEnds } from '@holdfast/base/network';

/** The interval between checks, in ms. */
const INTERVAL = 2_000;
/** This many retransmission timeouts take 6.2 s, by when the controller has taken the pods of a silent node out of service. */
const TIMEOUTS = 5;

export interface LostClientsDependencies {
  /** Returns the rows of a statement. */
  readonly query: (sql: string) => Promise<unknown>;
  /** The socket of the HAProxy beside a member, whose clients the server does not see. */
  readonly proxySocket: string | undefined;
  readonly log: Log;
}

/** Runs until the signal is aborted. */
export async function closeLostClients(deps: LostClientsDependencies, signal: AbortSignal): Promise<void> {
  let checkedCount: number | undefined;
  const check = async (): Promise<void> => {
    const count = await retransmissions();
    if (count === checkedCount) return;
    const lost = new Set((await unreachableEnds(TIMEOUTS)).map(({ host, port }) => `${host}:${port}`));
    if (lost.size > 0) await Promise.all([closeAtProxy(lost, deps), closeAtServer(lost, deps)]);
    checkedCount = count;
  };
  while (!signal.aborted) {
    await check().catch((error: unknown) =>
      deps.log(`can't look for lost clients: ${messageOf(error)}`, 'warn'),
    );
    await sleep(untilTick(INTERVAL), signal);
  }
}

/** A running statement is left alone, because killing a commit that waits for the standby would make it visible too early. */
async function closeAtServer(
  lost: ReadonlySet<string>,
  { query, log }: LostClientsDependencies,
): Promise<void> {
  const idle = "SELECT ID AS id, HOST AS host FROM information_schema.PROCESSLIST WHERE COMMAND = 'Sleep'";
  const rows = (await query(idle)) as readonly { readonly id: number; readonly host: string }[];
  for (const { id, host } of rows.filter((row) => lost.has(row.host))) {
    await query(`KILL ${id}`);
    log(`has closed the connection from ${host}, whose node does not respond`, 'warn');
  }
}

async function closeAtProxy(
  lost: ReadonlySet<string>,
  { proxySocket, log }: LostClientsDependencies,
): Promise<void> {
  if (proxySocket === undefined) return;
  const socket = new RuntimeSocket(proxySocket);
  for (const [, stream, client = ''] of (await socket.ask('show sess')).matchAll(
    /^(0x\w+): \S+ src=(\S+)/gm,
  )) {
    if (!lost.has(client)) continue;
    await socket.ask(`shutdown session ${stream}`);
    log(`has closed the connection from ${client}, whose node does not respond`, 'warn');
  }
}
