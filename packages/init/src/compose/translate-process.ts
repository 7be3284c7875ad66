/** Translates how a container is started and stopped. Pure. */
import { defined } from '@holdfast/base';
import { shellWord } from '@holdfast/base/text';
import { seconds } from './image-config.ts';
import { numericUser } from './known-images.ts';
import { hasPlaceholder, hidden, isSecretName, rewrite, type Placeholder } from './project/placeholder.ts';
import { WORD_BREAK } from './references.ts';
import { noteUnreachable } from './translate-addresses.ts';
import { useVariable, withoutInlineSecrets, withoutUnset } from './translate-environment.ts';
import type { Keys, ServiceContext } from './translation.ts';

export function translateProcess(context: ServiceContext): Keys {
  const { working_dir: workingDir, stop_signal: signal, stop_grace_period: grace } = context.service.source;
  return {
    ...translateCommand(context),
    ...translateUser(context),
    ...defined({
      workingDir,
      stopSignal: signal?.toUpperCase().replace(/^(SIG)?/, 'SIG'),
      stop: grace === undefined ? undefined : `${seconds(grace)}s`,
    }),
  };
}

function translateCommand(context: ServiceContext): Keys {
  const { source, image } = context.service;
  const words = commandWords(context);
  if (words.length === 0) return {};
  if (source.entrypoint !== undefined) return { command: shellLine(words, context) };
  // Nothing expands a variable in `args`.
  if (!words.some(hasPlaceholder)) return { args: words };
  if (image.Entrypoint !== undefined)
    return { command: shellLine([...(image.Entrypoint ?? []), ...words], context) };
  const why = 'has a secret';
  if (words[0]?.startsWith('-') === true) {
    context.note('command', `left out, because it ${why}; write it as \`command\`, with the program's name`);
    return {};
  }
  context.note('command', `${why}, so it became \`command\`, which skips the image's entrypoint`);
  return { command: shellLine(words, context) };
}

export function commandWords(context: ServiceContext): string[] {
  const { entrypoint = [], command = [] } = context.service.source;
  return translatedWords([...entrypoint, ...command], 'command', context);
}

/** Returns the words with placeholders for secrets. */
export function translatedWords(written: readonly string[], path: string, context: ServiceContext): string[] {
  if (written.length === 0) return [];
  const name = `${context.service.name.replaceAll('-', '_').toUpperCase()}_PASSWORD`;
  noteUnreachable(written.join(WORD_BREAK), path, context);
  const words = written.map((word) => withoutUnset(word, path, context));
  const isClient = words.some((word) => /^(mysql|mariadb)[\w-]*$/.test(word));
  return words.map((word, index) => {
    if (isClient && word.startsWith('-p')) return `-p${hidden(name, word.slice(2))}`;
    const option = words[index - 1] ?? '';
    const isRedisPassword = option === '-a' && words.includes('redis-cli');
    const isValue = (/^--[\w-]+$/.test(option) && isSecretName(option)) || isRedisPassword;
    return isValue && !word.startsWith('-') ? hidden(name, word) : withoutInlineSecrets(word, name);
  });
}

export function shellLine(words: readonly string[], context: ServiceContext): string {
  const quote = (word: string): string =>
    rewrite(
      word,
      (part) => (part === '' && word !== '' ? '' : shellWord(part)),
      (found) => shellReference(found, context),
    );
  return words.map(quote).join(' ');
}

/** A service gets the address of another only if its `env` or `dependsOn` asks for it. */
export function shellReference(found: Placeholder, context: ServiceContext): string {
  if (found.kind !== 'provided' || !found.name.startsWith('HOLDFAST_'))
    return `"\${${useVariable(found, context)}}"`;
  const alias = found.name.replace('HOLDFAST_', 'LINKED_');
  context.env[alias] = { variable: found.name };
  return `"\${${alias}}"`;
}

/** `runAsRoot` only lifts the check for a numeric user, so the container starts as the user of its image. */
function translateUser({ service: { source, image }, note }: ServiceContext): Keys {
  if (source.user === undefined) {
    if (/^[1-9]\d*(:\d+)?$/.test(image.User ?? '')) return { user: userKey(String(image.User)) };
    if (!/^(root|0|)(:|$)/.test(image.User ?? 'unknown'))
      note(
        'user',
        "has `runAsRoot`, because the number of the image's user is unknown; a numeric `user` can replace it",
      );
    return { runAsRoot: true };
  }
  if (/^(root|0)(:|$)/.test(source.user)) return { user: 0, runAsRoot: true };
  const user = numericUser(source.user, image);
  if (!/^\d+(:\d+)?$/.test(user)) {
    note('user', `Kubernetes cannot look up ${source.user}; set \`user\` to its number`);
    return {};
  }
  if (user !== source.user) note('user', `${source.user} became ${user}, as in most such images`);
  return { user: userKey(user) };
}

function userKey(user: string): string | number {
  return user.includes(':') ? user : Number(user);
}
