/**
 * Finds the variables that the file takes from the shell. A command sends them to the controller, whose environment may
 * differ. Pure.
 */
import { cloudVariables } from '@holdfast/backup/options';
import type { App } from '@holdfast/spec';

export function shellVariables(app: App): string[] {
  const sources = [
    ...app.services.flatMap((service) => Object.values(service.env)),
    ...(app.database?.topology === 'external' ? [app.database.url, app.database.replicas] : []),
    app.notify?.webhook,
    app.notify?.heartbeat,
  ];
  const cloud = cloudVariables(app.backup?.to).filter((name) => name !== 'HOME');
  return [
    ...new Set([
      ...sources.flatMap((source) => (source?.kind === 'from' ? [source.variable] : [])),
      ...cloud,
    ]),
  ];
}

export function shellValues({
  app,
  shell,
}: {
  readonly app: App;
  readonly shell: Readonly<Record<string, string | undefined>>;
}): Record<string, string> {
  return Object.fromEntries(
    shellVariables(app).flatMap((name) => (shell[name] === undefined ? [] : [[name, shell[name]]])),
  );
}
