/** Looks up one of the `environments` in `holdfast.yaml`. */
import { resolve } from 'node:path';
import type * as z from 'zod';
import { UserError, valueAt } from '@holdfast/base';
import { nearestName } from '@holdfast/base/text';
import { readTexts } from './load.ts';
import { locateApp } from './locate.ts';
import { parseFiles } from './parse-file.ts';
import { appFileSchema } from './schema/app-schema.ts';
import type { environments } from './schema/environment-schema.ts';
import { schemaFindings } from './validation/schema-findings.ts';

export type DeployEnvironment = z.output<typeof environments>[string];

/**
 * Validates only `environments`, because the rest of the file may be complete only with the environment's values.
 * @returns the environment, with absolute paths in `values`
 * @throws UserError
 */
export async function findEnvironment(
  name: string,
  path: string | undefined,
  cwd: string,
): Promise<DeployEnvironment> {
  const { file, folder } = await locateApp(path, cwd);
  const all = parseFiles(await readTexts([file], cwd), (whole) => {
    const data = { environments: valueAt(whole, 'environments') };
    const result = appFileSchema.pick({ environments: true }).safeParse(data);
    return result.success
      ? { value: result.data.environments ?? {}, findings: [] }
      : { findings: schemaFindings(result.error.issues, data) };
  });
  const found = Object.hasOwn(all, name) ? all[name] : undefined;
  if (found === undefined)
    throw new UserError(`${file} has no environment "${name}"; ${adviceFor(name, Object.keys(all))}`);
  return { ...found, values: found.values?.map((values) => resolve(folder, values)) };
}

function adviceFor(name: string, names: readonly string[]): string {
  if (names.length === 0) return `add environments: { ${name}: { context: CONTEXT } }, or use --context`;
  const nearest = nearestName(name, names);
  return nearest === undefined ? `it has ${names.join(', ')}` : `did you mean "${nearest}"?`;
}
