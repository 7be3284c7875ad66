/** Translates `environment` and `env_file`. No secret is copied: it becomes a key of a secret instead. Pure. */
import { DATABASE_PARTS } from '@holdfast/spec';
import { RESERVED_VARIABLES } from '@holdfast/spec/schema';
import {
  filled,
  hasPlaceholder,
  hidden,
  isSecretName,
  placeholder,
  placeholdersIn,
  revealed,
  rewrite,
  type Placeholder,
} from './project/placeholder.ts';
import { pointedValue } from './translate-addresses.ts';
import type { Keys, ServiceContext } from './translation.ts';

/** Fills `context.env`, and returns `envFrom`. */
export function translateEnvironment(context: ServiceContext): Keys[] {
  const { service, facts, note } = context;
  const { env_file = [], environment = {} } = service.source;
  for (const { path } of env_file.filter((file) => !facts.paths.has(file.path) && file.required !== 'false'))
    note('env_file', `${path} is left out, because it does not exist`);
  for (const name of Object.keys(environment).filter((key) => !Object.hasOwn(service.variables, key)))
    note(`environment.${name}`, 'left out, because neither .env nor the shell has a value');
  const files = env_file.map(({ path }) => path).filter((path) => facts.envFiles.has(path));
  const inherited = new Map(
    [service.image.variables, ...files.map((path) => facts.envFiles.get(path))].flatMap((set) =>
      Object.entries(set ?? {}),
    ),
  );
  // Holdfast's variables of these names take precedence over everything but `env`.
  for (const name of [...DATABASE_PARTS, 'DATABASE_URL']) inherited.delete(name);
  for (const [name, value] of Object.entries(service.variables))
    translateVariable(
      name,
      value,
      !Object.hasOwn(environment, name) && inherited.get(name) === value,
      context,
    );
  return files.map((file) => ({ file }));
}

/** `isInherited` says that the image or `envFrom` already supplies this value. */
function translateVariable(name: string, value: string, isInherited: boolean, context: ServiceContext): void {
  const pointed = pointedValue(name, value, context);
  if (RESERVED_VARIABLES.includes(name)) noteReserved(name, value, context);
  else if (pointed !== value) setVariable(withoutFileSuffix(name, context), pointed, context);
  else if (!isInherited)
    setVariable(
      name,
      Object.hasOwn(context.service.source.environment ?? {}, name) ? value : hidden(name, value),
      context,
    );
}

function noteReserved(name: string, value: string, { service, note }: ServiceContext): void {
  if (value !== (name === 'PORT' ? String(service.ports[0]?.port) : '0.0.0.0'))
    note(`environment.${name}`, 'left out, because this name is reserved for Holdfast');
}

/** By convention, `NAME_FILE` is the path of a file with the value of `NAME`. */
function withoutFileSuffix(name: string, { note }: ServiceContext): string {
  const plain = name.replace(/_+FILE$/, '');
  if (plain !== name)
    note(`environment.${name}`, `is replaced by ${plain}, because Holdfast generates the account`);
  return plain;
}

function setVariable(name: string, value: string, context: ServiceContext): void {
  const { env, provided, secrets, service } = context;
  const text = withoutSecrets(name, value, context);
  const all = placeholdersIn(text);
  const [first] = all;
  for (const found of all) if (found.kind === 'provided') provided.add(found.name);
  if (first === undefined)
    env[name] = looksRandom(text) ? secrets.add(service.name, name, text) : { value: text };
  else if (all.every(({ kind }) => kind === 'secret'))
    env[name] = secrets.add(service.name, name, revealed(text));
  else if (text !== placeholder(first)) env[name] = templateOf(name, text, context);
  else if (first.kind === 'required') env[name] = secrets.add(service.name, first.name, undefined);
  else if (first.name !== name) env[name] = { variable: first.name };
}

/** A long run of letters and digits is a key or a token, whatever its variable is called, and it may come from `.env`. */
function looksRandom(text: string): boolean {
  return (text.match(/[A-Za-z\d]{16,}|[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/g) ?? []).some(
    (run) => /\d/.test(run) && /[a-z]/i.test(run),
  );
}

/** A template cannot use the variable that it defines, as `DATABASE_HOST: db:3306` would. */
function templateOf(name: string, text: string, context: ServiceContext): Keys {
  const usable = placeholdersIn(text).some((found) => found.name === name) ? filled(text, 'provided') : text;
  if (!hasPlaceholder(usable)) return { value: usable };
  return {
    template: rewrite(
      usable,
      (part) => part.replaceAll('$', '$$$$'),
      (found) => `\${${useVariable(found, context)}}`,
    ),
  };
}

/** Makes a placeholder's value available to the service, and returns the name of the variable that has it. */
export function useVariable(found: Placeholder, context: ServiceContext): string {
  const { service, env, secrets, provided } = context;
  const { kind, value } = found;
  const name = found.name.replaceAll(/\W/g, '_');
  if (kind === 'provided') {
    provided.add(name);
    return name;
  }
  const own = Object.hasOwn(service.variables, name) ? service.variables[name] : undefined;
  const isTaken =
    own === undefined
      ? /^(DATABASE_[A-Z]+|HOST|PORT)$/.test(name)
      : ![value, placeholder(found)].includes(pointedValue(name, own, context));
  if (isTaken || secrets.clashes(service.name, name, value))
    return useVariable({ ...found, name: `${name}_2` }, context);
  env[name] = secrets.add(service.name, name, value);
  return name;
}

/** Compose reads a variable without a value as empty, and warns of it. */
export function withoutUnset(text: string, path: string, { note }: ServiceContext): string {
  return rewrite(text, String, (found) => {
    if (found.kind !== 'unset') return placeholder(found);
    note(path, `\${${found.name}} is empty, because neither .env nor the shell has a value`);
    return '';
  });
}

export function withoutSecrets(name: string, value: string, context: ServiceContext): string {
  const text = withoutUnset(value, `environment.${name}`, context);
  return isSecretName(name) ? hidden(name, text) : withoutInlineSecrets(text, `${name}_PASSWORD`);
}

/** Matches what precedes a password in a URL, a connection string, JSON, YAML or a command line, and then the password. */
const INLINE_SECRET =
  /((?:\/\/|^(?=[^/]*@tcp\())[^/:@\s]*:(?=[^/\s]+@)|(?:pass|passwd|password|pwd|secret|token|key)(?:["']\s*(?::|=>)\s*(?=["'\d])|["']?=)|(?:^|\n)[ \t]*[\w.-]*(?:password|secret|token):[ \t]+|--[\w-]*(?:pass|password|secret|token|key|auth)\s+(?!-)|redis-cli\b.*\s-a\s+|(?:mysql|mariadb)\S*(?:\s.*)?\s-p)("[^"]*"|'[^']*'|[^\s/]+(?=@)|[^\s;&"']+)/gi;

/** Replaces the passwords inside a text by the placeholder `name`. References to variables stay. */
export function withoutInlineSecrets(text: string, name: string): string {
  return text.replace(INLINE_SECRET, (match, before: string, secret: string) => {
    if (/^["']?\$(\{?\w+\}?["']?$|\()/.test(secret)) return match;
    const [, quote = '', inner = secret] = /^(["'])(.*)\1$/s.exec(secret) ?? [];
    return `${before}${quote}${hidden(name, inner)}${quote}`;
  });
}
