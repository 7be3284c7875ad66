/** Chooses between a folder's Compose project and its source code, and writes the text of a `holdfast.yaml` from either. */
import { UserError, type Environment } from '@holdfast/base';
import { neededSecrets, type App } from '@holdfast/spec';
import { composeFile, type ComposeResult } from './compose/compose-file.ts';
import { SECRET_SUFFIX } from './compose/compose-secrets.ts';
import { inspectCompose, type InspectOptions } from './compose/inspect-compose.ts';
import { initFile } from './init-file.ts';
import { inspectFolder } from './inspect-folder.ts';

export interface ProposedFile {
  readonly text: string;
  /** Present if the text was translated from a Compose project, whose files are in `names`. */
  readonly compose?: Omit<ComposeResult, 'text'> & { readonly names: readonly string[] };
}

/**
 * It writes nothing.
 * @param options how to read a Compose project. Without them, one is ignored.
 */
export async function proposeFile(
  folder: string,
  options: InspectOptions | undefined,
): Promise<ProposedFile> {
  const facts = await inspectFolder(folder);
  const project = options && (await inspectCompose(folder, facts.files, options));
  if (project === undefined) return { text: initFile(facts) };
  const { text, ...compose } = composeFile(project, facts);
  return { text, compose: { ...compose, names: project.names } };
}

/**
 * Translates the Compose project again, to find the values that were kept out of the application's file.
 * @returns the secrets that the translation has introduced, and their values by key
 * @throws UserError without a Compose project
 */
export async function composeSecretsOf(
  app: App,
  folder: string,
  shell: Environment,
): Promise<{ readonly needed: ReturnType<typeof neededSecrets>; readonly values: ComposeResult['secrets'] }> {
  const facts = await inspectFolder(folder);
  const project = await inspectCompose(folder, facts.files, { shell });
  if (project === undefined)
    throw new UserError(`${folder} has no Compose file; set each key with: holdfast secret set SECRET KEY`);
  // Host names in files depend on the application's name, which may have been edited.
  const { secrets } = composeFile({ ...project, compose: { ...project.compose, name: app.name } }, facts);
  return {
    needed: neededSecrets(app).filter(({ secret }) => secret.endsWith(SECRET_SUFFIX)),
    values: secrets,
  };
}
