/** Answers `explain` on a machine, from the owner table and the router's sticky sessions. */
import type { Observation, Platform, ResolvedApp } from '@holdfast/engine/platform';
import { isReplicated } from '@holdfast/router/handoff';
import {
  explainKey,
  ownerOfSlot,
  remainingDrainTime,
  requireTable,
  routedKey,
  statefulServiceOf,
  type ExplainRequest,
  type Explanation,
} from '@holdfast/router/tables';
import { slotOf } from '@holdfast/sessions/protocol';
import type { App } from '@holdfast/spec';

export interface ExplainInput<P extends ResolvedApp> {
  readonly app: App;
  readonly platform: Platform<P>;
  readonly observed: Observation | undefined;
}

/** @throws UserError for a stateless service, or one that has no owner table yet */
export async function explainOnMachine<P extends ResolvedApp>(
  { service, key: typed, changes }: ExplainRequest,
  { app, platform, observed }: ExplainInput<P>,
): Promise<Explanation> {
  const name = statefulServiceOf(app.services, service);
  const table = requireTable(name, platform.tables()[name]);
  const { key, keySource } = routedKey(app.services, name, typed);
  const pin = await platform.pinOf(name, key);
  const owner = ownerOfSlot(table, slotOf(key)) ?? '';
  const users = (): Promise<Readonly<Record<string, number>>> | Readonly<Record<string, number>> =>
    isReplicated(table) ? sessionsOf(name, observed) : platform.pinsOf(name);
  return explainKey(table, key, {
    pin,
    keySource,
    hasSession: isReplicated(table) ? await platform.hasSession(name, owner, key) : pin !== undefined,
    leavesIn: remainingDrainTime(pin, observed?.instances ?? [], Date.now()),
    history: platform.history(name),
    changes,
    users: changes.length === 0 ? {} : await users(),
  });
}

/** Returns the session counts by instance, as instances with handoff report them. */
function sessionsOf(service: string, observed: Observation | undefined): Readonly<Record<string, number>> {
  const own = observed?.instances.filter((instance) => instance.service === service) ?? [];
  const known = own.flatMap(({ id, session }) =>
    session?.answer === undefined ? [] : [[id, session.answer.sessions] as const],
  );
  return Object.fromEntries(known);
}
