/**
 * Holds the scheduled events during maintenance. The hold is a file beside the data record, which every server reads on both
 * platforms, so it outlasts restarts and failovers without the controller.
 */
import { dirname, join } from 'node:path';
import { readSmallFile } from '../settings/small-file.ts';

export const EVENT_HOLD_FILE = 'database-events-held';

/** Each maintenance has its own hold, so that a server's confirmation of an earlier one does not count. */
export function eventHoldOf(maintenance: { readonly since: number } | undefined): string | undefined {
  return maintenance && String(maintenance.since);
}

export function eventHoldFile(recordFile: string): string {
  return join(dirname(recordFile), EVENT_HOLD_FILE);
}

/** Returns undefined while events may run. */
export function readEventHold(recordFile: string | undefined): string | undefined {
  return recordFile === undefined ? undefined : readSmallFile(eventHoldFile(recordFile));
}

/** A replica that is down runs no events, and finds the hold before it can become the primary. */
export function mustConfirm({ role, state }: { readonly role: string; readonly state: string }): boolean {
  return role === 'primary' || state === 'ready';
}

/**
 * Returns a row if the server may run an event. Turning the scheduler off does not end the events that it has started. Their threads
 * have the definer as their user, and are known by their command.
 */
export const RUNS_EVENTS = `SELECT 1 FROM DUAL WHERE @@event_scheduler = 'ON' OR EXISTS (
  SELECT 1 FROM information_schema.PROCESSLIST WHERE COMMAND = 'Connect' AND USER NOT IN ('system user', 'unauthenticated user'))`;
