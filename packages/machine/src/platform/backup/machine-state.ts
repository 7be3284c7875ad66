/** Reads what the archive keeps of a machine's installation besides its data. */
import { readdir, readFile, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Installation, UserSecrets } from '@holdfast/backup';
import { readIfThere, unlessMissing } from '@holdfast/base/files';
import { checkpointFolder } from '@holdfast/ledger/checkpoints';
import { locateApp } from '@holdfast/spec';
import { readCommandEnd } from '../database/command-end.ts';
import { ledgerFiles } from '../ledger/resolve-ledger.ts';
import type { StateFolder } from '../state/state-folder.ts';
import { keyFiles } from './key-files.ts';

/** The generated secrets that a restored installation generates again, or that have their own field. */
const NOT_OF_SERVICES =
  /^(database\/.*|ledger\/(key|token)|backup\/key(-former|-exported)?|.*\/session-token|.*\.next)$/;

export async function readState(state: StateFolder): ReturnType<Installation['readState']> {
  const { seed, checkpoints } = ledgerFiles(state);
  const names = (await namesBelow(state.generated)).filter(
    (name) => name.includes('/') && !NOT_OF_SERVICES.test(name),
  );
  const values = names
    .toSorted()
    .map(
      async (name) => [name.replace('/', '.'), await readFile(join(state.generated, name), 'utf8')] as const,
    );
  // The ledger's folder shows that it has its tables, so it must not be created here.
  const hasLogs = (await stat(checkpoints).catch(() => undefined)) !== undefined;
  const { file } = (await locateApp(dirname(state.root), '/').catch(() => undefined)) ?? {};
  const sequence = await readCommandEnd(state);
  return {
    formerKeys: await formerSeeds(state),
    secrets: await userSecrets(state),
    migrated: sequence === undefined ? undefined : { sequence },
    generated: Object.fromEntries(await Promise.all(values)),
    ledgerKey: await readIfThere(seed),
    checkpoints: hasLogs ? Object.fromEntries(await checkpointFolder(checkpoints).load()) : {},
    file: file && (await readIfThere(file)),
    settings: await activeSpec(state),
  };
}

export async function formerSeeds(state: StateFolder): Promise<string[]> {
  return (await readIfThere(keyFiles(state).former))?.split('\n').filter(Boolean) ?? [];
}

/** A secret's folder and its files may be links. What is not a readable file is not a secret. */
async function userSecrets({ secrets }: StateFolder): Promise<UserSecrets> {
  const found: UserSecrets = {};
  for (const secret of await namesIn(secrets))
    for (const key of await namesIn(join(secrets, secret))) {
      const value = await readFile(join(secrets, secret, key), 'base64').catch(() => undefined);
      if (value !== undefined) found[secret] = { ...found[secret], [key]: value };
    }
  return found;
}

async function namesIn(folder: string): Promise<string[]> {
  return (await readdir(folder).catch((): string[] => [])).toSorted();
}

async function namesBelow(folder: string): Promise<string[]> {
  return (await readdir(folder, { recursive: true }).catch(unlessMissing)) ?? [];
}

/** Instance counts change with the load, and are not worth a backup. */
async function activeSpec({ settings }: StateFolder): Promise<string | undefined> {
  const text = await readIfThere(settings);
  return (
    text &&
    JSON.stringify({ ...(JSON.parse(text) as object), scale: {}, replica: undefined, maintenance: undefined })
  );
}
