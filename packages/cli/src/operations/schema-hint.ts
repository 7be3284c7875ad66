/**
 * Recognises a service that fails because it creates its own tables, which its account may not do, and suggests a fix.
 */
import type { AppStatus } from '@holdfast/engine/status';

/** This many lines are searched, because a stack trace may follow the error. */
const LINES = 2_000;
/** These match MariaDB's errors 1142 and 1370, and 1044. */
const REFUSAL = /\b[A-Z ]+ command denied to user '?holdfast-service-([a-z0-9-]+)/;
const DATABASE_REFUSAL = /Access denied for user '?holdfast-service-([a-z0-9-]+)\S* to database/;

/**
 * Returns undefined unless a failing instance has logged such an error.
 * @param lastOutput returns an instance's last lines
 */
export async function schemaHint(
  { services }: Pick<AppStatus, 'services'>,
  lastOutput: (id: string, lines: number) => Promise<readonly string[]>,
): Promise<string | undefined> {
  const failing = services
    .flatMap(({ instances }) => instances)
    .filter(({ state, failures, failed }) => state !== 'ready' && (failures > 0 || failed));
  for (const { id } of failing) {
    const output = (await lastOutput(id, LINES)).join('\n');
    const service = REFUSAL.exec(output)?.[1];
    if (service !== undefined) return hintFor(service);
    const stranger = DATABASE_REFUSAL.exec(output)?.[1];
    if (stranger !== undefined) return databaseHintFor(stranger);
  }
  return undefined;
}

function hintFor(service: string): string {
  return (
    `${service} may not change the schema of the database. Let the command that does it run before the start, for example\n` +
    '  migrations: { run: python manage.py migrate }\n' +
    `or, where the service itself has to do it, allow that: services.${service}.changesSchema: true`
  );
}

function databaseHintFor(service: string): string {
  return (
    `${service} may use the database that DATABASE_URL names, and no other one. It is there already: leave CREATE DATABASE out.\n` +
    `Where the service itself has to make routines or events, allow that: services.${service}.changesSchema: true`
  );
}
