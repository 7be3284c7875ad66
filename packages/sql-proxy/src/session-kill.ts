/** Sends a client's `KILL` to the connection that it means, which may be on another server or on none. */
import { killSql, parseKill, softened, type Kill } from './kill-text.ts';
import { withOwnConnection } from './own-connection.ts';
import { command, COMMAND, HEADER, okPacket, ServerError } from './protocol/packets.ts';
import { notOwner, unknownThread } from './proxy-errors.ts';
import { hasKill, textOf, type ClientCommand } from './read-command.ts';
import type { ServerConnection } from './server-connection.ts';
import type { SessionHost, SessionView } from './session-host.ts';
import { isOneOfSeveral } from './routing/route-table.ts';

/** No server has a connection with this id. */
const NOBODY = 0;

export function mayKill({ code, traits, isWhole }: ClientCommand): boolean {
  return code === COMMAND.processKill || (traits !== undefined && isWhole && hasKill(traits));
}

/**
 * Returns the command to send instead, or the response to give. Any other command gives undefined.
 * @throws ServerError that the client is to get
 */
export async function killFor(
  killer: SessionView,
  sent: ClientCommand,
  host: SessionHost,
): Promise<ClientCommand | Buffer | undefined> {
  if (!mayKill(sent)) return undefined;
  const kill = killIn(sent, killer);
  if (kill !== undefined) return killOne(killer, sent, kill, host);
  if (sent.code !== COMMAND.query) return undefined;
  return instead(
    sent,
    softened(textOf(sent), killer.state.hasEscapes, (id) => idBeside(killer, id, host)),
  );
}

function killOne(
  killer: SessionView,
  sent: ClientCommand,
  kill: Kill & { id: number },
  host: SessionHost,
): ClientCommand | Promise<Buffer> {
  const victim = host.find(kill.id);
  const id = idBeside(killer, kill.id, host);
  if (victim !== undefined && victim !== killer) return killOther(killer, victim, kill, host);
  if (id === NOBODY) throw unknownThread(kill.id);
  killer.isKilled ||= victim === killer && kill.scope === 'CONNECTION';
  return instead(sent, killSql(kill, id));
}

/** A query has the same response as the execution of a prepared kill. */
function instead(sent: ClientCommand, sql: string): ClientCommand {
  return { ...sent, statement: undefined, rewritten: command(COMMAND.query, sql) };
}

function killIn(
  { code, bytes, statement }: ClientCommand,
  { state }: SessionView,
): (Kill & { id: number }) | undefined {
  if (code === COMMAND.processKill) return { scope: 'CONNECTION', id: bytes.readUInt32LE(HEADER + 1) };
  const kill = parseKill(statement?.sql ?? textOf({ bytes }), state.hasEscapes);
  const id = kill?.id === 'parameter' ? statement?.integerParameter(bytes) : kill?.id;
  return kill === undefined || id === undefined ? undefined : { ...kill, id };
}

/**
 * Returns the id that a connection has on the killer's server. One that this proxy does not know comes from the process list or from
 * another instance. On a replica, that may be any replica's.
 */
function idBeside({ server, role }: SessionView, id: number, host: SessionHost): number {
  const victim = host.find(id);
  if (victim === undefined) return server !== undefined && isOneOfSeveral(server.route, role) ? NOBODY : id;
  return victim.server !== undefined && victim.server.route === server?.route ? victim.server.id : NOBODY;
}

async function killOther(
  killer: SessionView,
  victim: SessionView,
  kill: Kill,
  host: SessionHost,
): Promise<Buffer> {
  if (victim.login.user !== killer.login.user) throw notOwner(victim.id);
  const { server, onReplica } = victim;
  victim.isKilled ||= kill.scope === 'CONNECTION';
  victim.interrupt();
  if (onReplica !== undefined) await killOn(onReplica.server, onReplica, { ...kill, scope: 'QUERY' }, host);
  // The proxy's own statements in that session must not be cancelled.
  const isKilled = kill.scope === 'CONNECTION' || victim.phase === 'running';
  if (isKilled && server?.isLoggedIn === true) await killOn(server, killer, kill, host);
  if (kill.scope === 'CONNECTION') victim.close();
  return okPacket(1, killer.state.status);
}

async function killOn(
  victim: ServerConnection,
  killer: Pick<SessionView, 'server' | 'login'>,
  kill: Kill,
  host: SessionHost,
): Promise<void> {
  const sql = killSql(kill, victim.id);
  if (killer.server !== victim && killer.server?.route === victim.route) {
    await killer.server.query(sql);
    return;
  }
  try {
    await withOwnConnection(host, killer, victim.route, (other) => other.query(sql));
  } catch (error) {
    // The victim's statement has ended with its server.
    if (victim.isOpen) throw error instanceof ServerError ? error : unknownThread(victim.id);
  }
}
