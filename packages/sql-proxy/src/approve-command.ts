/** What must happen on a server before it gets certain commands. Most need nothing. */
import { guardReads, mayReadMissing } from './moving/guard-reads.ts';
import { keepingResults, type Placement } from './moving/keep-results.ts';
import { refresh } from './moving/read-state.ts';
import { prepareLate } from './moving/restore-state.ts';
import { COMMAND, errorPacket, integer, packet, ServerError } from './protocol/packets.ts';
import type { ClientCommand } from './read-command.ts';
import type { SessionHost, SessionView } from './session-host.ts';
import { killFor, mayKill } from './session-kill.ts';

/** It has the same response as the reset of a statement that has nothing to reset. */
const PING = packet(0, integer(COMMAND.ping, 1));

export interface Approver {
  readonly session: SessionView;
  readonly placement: Placement;
  readonly host: SessionHost;
}

/** Returns undefined if the command can be sent as it is. Otherwise its work gives the command to send, or the response to give. */
export function approvalFor(
  command: ClientCommand,
  approver: Approver,
): (() => Promise<ClientCommand | Buffer>) | undefined {
  const { session, placement, host } = approver;
  const { statement, preparation } = command;
  if (preparation !== undefined) {
    const isInBudget = host.budget.take(session);
    return isInBudget && session.state.parsing !== undefined
      ? undefined
      : () => approvePrepare(command, approver, isInBudget).catch(refusal);
  }
  const isPrepared = statement === undefined || placement.server.statements.has(statement);
  return isPrepared && !mayKill(command) && !mayReadMissing(session.state, command)
    ? undefined
    : () => approveRun(command, approver).catch(refusal);
}

async function approvePrepare(
  command: ClientCommand,
  { session, placement, host }: Approver,
  isInBudget: boolean,
): Promise<ClientCommand> {
  if (!isInBudget) await keepingResults(placement, () => host.budget.check(session, placement.server));
  // The statement must keep the settings under which it is prepared.
  if (session.state.parsing === undefined) await refresh(placement, true);
  return command;
}

async function approveRun(
  command: ClientCommand,
  { session, placement, host }: Approver,
): Promise<ClientCommand | Buffer> {
  const { statement, code } = command;
  if (statement !== undefined && !placement.server.statements.has(statement)) {
    if (code === COMMAND.resetStatement) return { ...command, code: COMMAND.ping, rewritten: PING };
    await prepareLate(placement, statement);
  }
  const isGuarded = mayReadMissing(session.state, command);
  const response = isGuarded ? await guardReads(placement, command, session.login.capabilities) : undefined;
  return response ?? (await killFor(session, command, host)) ?? command;
}

function refusal(error: unknown): Buffer {
  if (!(error instanceof ServerError)) throw error;
  return errorPacket(1, error);
}
