/** `holdfast migrate check-tables` lists the tables of a live database that are unsafe on several servers. */
import { EXIT_FAILED } from '@holdfast/base';
import { describeProblem } from '@holdfast/mariadb/tables';
import { checkTables } from '@holdfast/migrator';
import { FURTHER_URL_PREFIX } from '@holdfast/migrator/files';
import type { CommandContext } from '../command.ts';
import { print, printJson } from '../display/output.ts';
import { databaseUrl } from './migrate-database.ts';
import { namedTopology, type TopologyOptions } from './topology-option.ts';

/** Prints each problem with its fix. @returns 0, or 1 when the topology refuses one of the tables */
export async function migrateCheckTables(options: TopologyOptions, context: CommandContext): Promise<number> {
  const named = namedTopology(options);
  const target = { url: databaseUrl(context), signal: context.interrupted };
  const { topology, problems } = await checkTables(target, named);
  for (const [variable, url = ''] of Object.entries(context.env))
    if (variable.startsWith(FURTHER_URL_PREFIX))
      problems.push(...(await checkTables({ ...target, url }, topology, true)).problems);
  if (options.json === true) printJson(context, { topology, problems });
  else if (problems.length === 0) print(context, `all tables are safe on ${topology}`);
  // Errors come last, because Kubernetes keeps the end of a container's output.
  else
    for (const problem of problems.toSorted((a, b) => Number(a.isRefused) - Number(b.isRefused)))
      print(context, `${problem.isRefused ? 'error' : 'warning'}: ${describeProblem(problem)}`);
  return problems.some(({ isRefused }) => isRefused) ? EXIT_FAILED : 0;
}
