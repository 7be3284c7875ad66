import { databasesOf, type WithDatabases } from './databases.ts';

/** Returns the files of `initialData`, of all databases. */
export function initialDataOf(app: WithDatabases): readonly string[] {
  return databasesOf(app).flatMap(({ initialData = [] }) => initialData);
}
