/** Finds the login that `docker login`, `podman login` or `buildah login` has stored for a registry. */
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { entriesOf, errorCode, UserError, valueAt, type Environment } from '@holdfast/base';

export interface Login {
  readonly username: string;
  readonly password: string;
}

/** Docker stores the login of Docker Hub under this name. */
const DOCKER_HUB = 'https://index.docker.io/v1/';
/** Azure's registries accept an identity token as the password of this user. */
export const TOKEN_USER = '00000000-0000-0000-0000-000000000000';
const HELPER_TIMEOUT_MS = 60_000;

/** @param prefix the registry's host and path */
export async function findLogin(prefix: string, env: Environment): Promise<Login | undefined> {
  const [host = ''] = prefix.split('/');
  for (const file of loginFiles(env)) {
    const config = await readConfig(file);
    const helper = valueAt(config, 'credHelpers', host) ?? valueAt(config, 'credsStore');
    const helped =
      typeof helper === 'string' && helper !== '' ? await askHelper(helper, host, env) : undefined;
    const login = helped ?? storedLogin(config, prefix);
    if (login !== undefined) return login;
  }
  return undefined;
}

/** The order is that of containers-auth.json(5). */
function loginFiles(env: Environment): string[] {
  const { REGISTRY_AUTH_FILE, XDG_RUNTIME_DIR, XDG_CONFIG_HOME, DOCKER_CONFIG, HOME = homedir() } = env;
  const runtime =
    XDG_RUNTIME_DIR === undefined
      ? `/run/containers/${process.getuid?.() ?? 0}/auth.json`
      : join(XDG_RUNTIME_DIR, 'containers/auth.json');
  return [
    REGISTRY_AUTH_FILE ?? runtime,
    join(XDG_CONFIG_HOME ?? join(HOME, '.config'), 'containers/auth.json'),
    join(DOCKER_CONFIG ?? join(HOME, '.docker'), 'config.json'),
  ];
}

async function readConfig(file: string): Promise<unknown> {
  const text = await readFile(file, 'utf8').catch(() => '');
  try {
    return JSON.parse(text.trim() || '{}');
  } catch {
    // The parser's message would quote the file, which holds passwords.
    throw new UserError(`${file} is not valid JSON; correct or remove it, and log in to the registry again`);
  }
}

/** The entry with the longest matching path wins. */
function storedLogin(config: unknown, prefix: string): Login | undefined {
  const [entry] = entriesOf(valueAt(config, 'auths'))
    .map(([key, value]) => ({ name: nameOf(key), value }))
    .filter(({ name }) => `${prefix}/`.startsWith(`${name}/`))
    .toSorted((a, b) => b.name.length - a.name.length);
  const [auth, token] = ['auth', 'identitytoken'].map((key) => valueAt(entry?.value, key));
  if (typeof token === 'string' && token !== '') return { username: TOKEN_USER, password: token };
  if (typeof auth !== 'string' || auth === '') return undefined;
  const [username = '', ...rest] = Buffer.from(auth, 'base64').toString().split(':');
  return { username, password: rest.join(':') };
}

function nameOf(key: string): string {
  return key === DOCKER_HUB ? 'docker.io' : key.replace(/^https?:\/\/([^/]+).*$/, '$1');
}

/** A helper exits with 1 when it has no login (github.com/docker/docker-credential-helpers). */
async function askHelper(helper: string, host: string, env: Environment): Promise<Login | undefined> {
  const program = `docker-credential-${helper}`;
  const running = promisify(execFile)(program, ['get'], { env, timeout: HELPER_TIMEOUT_MS });
  running.child.stdin?.on('error', () => undefined).end(host === 'docker.io' ? DOCKER_HUB : host);
  try {
    const response: unknown = JSON.parse((await running).stdout);
    const username = valueAt(response, 'Username');
    const password = valueAt(response, 'Secret');
    if (typeof username !== 'string' || typeof password !== 'string' || password === '') return undefined;
    return { username: username === '<token>' ? TOKEN_USER : username, password };
  } catch (error) {
    if (errorCode(error) !== 'ENOENT') return undefined;
    throw new UserError(`your registry login is kept by ${program}, which is not in PATH; install it`);
  }
}

export function basicAuth({ username, password }: Login): string {
  return Buffer.from(`${username}:${password}`).toString('base64');
}
