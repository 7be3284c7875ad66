/** Reads what the archive keeps of a machine's installation besides its data. */
import { readdir, readFile, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { locateApp } from '../../../app/locate.ts';
import type { Installation } from '../../../backup/installation.ts';
import { readIfThere } from '../../../base/files.ts';
import { checkpointFolder } from '../../../ledger/checkpoint-folder.ts';
import { ledgerFiles } from '../ledger/resolve-ledger.ts';
import type { StateFolder } from '../state/state-folder.ts';

/** The generated secrets that a restored installation generates again, or that have their own field. */
const NOT_OF_SERVICES = /^(database\/.*|ledger\/(key|token)|backup\/key|.*\/session-token|.*\.next)$/;

export async function readState(state: StateFolder): ReturnType<Installation['readState']> {
  const { seed, checkpoints } = ledgerFiles(state);
  const names = (await readdir(state.generated, { recursive: true })).filter(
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
  return {
    generated: Object.fromEntries(await Promise.all(values)),
    ledgerKey: await readIfThere(seed),
    checkpoints: hasLogs ? Object.fromEntries(await checkpointFolder(checkpoints).load()) : {},
    file: file && (await readIfThere(file)),
    settings: await activeSpec(state),
  };
}

/** Instance counts change with the load, and are not worth a backup. */
async function activeSpec({ settings }: StateFolder): Promise<string | undefined> {
  const text = await readIfThere(settings);
  return text && JSON.stringify({ ...(JSON.parse(text) as object), scale: {} });
}
