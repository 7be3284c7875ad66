/** `holdfast session check` tests an instance, written in any language, against the handoff protocol. */
import { readFile } from 'node:fs/promises';
import { EXIT_FAILED, UserError } from '@holdfast/base';
import { counted } from '@holdfast/base/text';
import { answerOf, checkInstance, type CheckedInstance, type RuleVerdict } from '@holdfast/sessions/check';
import { parseKeySource, type UserKey } from '@holdfast/sessions/protocol';
import type { CommandContext, CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';
import { painter, type Paint } from './display/render-status.ts';

export interface SessionCheckOptions extends CommonOptions {
  readonly tokenFile?: string;
  readonly users?: string;
  readonly write?: string;
  readonly key: string;
  readonly value: string;
  readonly listen: string;
}

/** @returns 0 when every checked rule holds, 1 when one is broken */
export async function sessionCheck(
  url: string,
  options: SessionCheckOptions,
  context: CommandContext,
): Promise<number> {
  const checked: CheckedInstance = {
    url: originOf(url, 'the address of the instance'),
    token: await tokenFrom(options, context),
    value: jsonOf(options.value),
    ...usersOf(options),
  };
  const verdicts: RuleVerdict[] = [];
  for await (const verdict of checkInstance(checked, options.listen, context.interrupted)) {
    verdicts.push(verdict);
    if (options.json !== true) print(context, renderVerdict(verdict, painter(context.stdout)));
  }
  const broken = verdicts.filter(({ result }) => result === 'broken').length;
  if (options.json === true) printJson(context, verdicts);
  else print(context, summary(verdicts, broken));
  return broken > 0 || context.interrupted.aborted ? EXIT_FAILED : 0;
}

const MARKS = { kept: ['green', '✔'], broken: ['red', '✘'], skipped: ['dim', '-'] } as const;

function renderVerdict({ result, rule, found, section }: RuleVerdict, paint: Paint): string {
  const [colour, mark] = MARKS[result];
  const why =
    found === undefined ? '' : `\n    ${found}\n    docs/internals/session-handoff-protocol.md, "${section}"`;
  return `${paint(colour, mark)} It ${rule}.${why}`;
}

function summary(verdicts: readonly RuleVerdict[], broken: number): string {
  const skipped = verdicts.filter(({ result }) => result === 'skipped').length;
  const rest =
    skipped === 0 ? '' : ` ${counted(skipped, 'rule')} not checked: name --users and --write for them.`;
  return `\n${counted(broken, 'rule')} broken.${rest}`;
}

function originOf(text: string, what: string): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.protocol === 'http:' && url.pathname === '/') return url.origin;
  throw new UserError(`${what} must be like http://127.0.0.1:7071, not ${JSON.stringify(text)}`);
}

async function tokenFrom({ tokenFile }: SessionCheckOptions, { env }: CommandContext): Promise<string> {
  const file = tokenFile ?? env['HOLDFAST_SESSION_TOKEN_FILE'];
  if (file === undefined)
    throw new UserError('which token does the instance have? Name the file with --token-file FILE');
  const token = await readFile(file, 'utf8').catch((cause: unknown) => {
    throw new UserError(`--token-file: ${file} cannot be read`, { cause });
  });
  return token.trim();
}

function jsonOf(value: string): string {
  try {
    return JSON.stringify(JSON.parse(value));
  } catch (cause) {
    throw new UserError('--value must be JSON, as the service has it in a session', { cause });
  }
}

function usersOf({ users, write, key }: SessionCheckOptions): Pick<CheckedInstance, 'users'> {
  if (users === undefined && write === undefined) return {};
  const [, method, path] = /^([A-Z]+) (\/\S*)$/.exec(write ?? '') ?? [];
  if (users === undefined || method === undefined || path === undefined)
    throw new UserError(
      "--users and --write belong together: --users http://127.0.0.1:8080 --write 'POST /path', a request that changes a session",
    );
  const url = originOf(users, '--users');
  const source = parseKeySource(key);
  return {
    users: { url, write: (user) => answerOf(...requestOf(new URL(path, url), { method, source, user })) },
  };
}

interface UserRequest {
  readonly method: string;
  readonly source: UserKey;
  readonly user: string;
}

/** Builds a request with the user's key in the place where the service expects it. */
function requestOf(url: URL, { method, source, user }: UserRequest): [string, RequestInit] {
  switch (source.kind) {
    case 'header':
      return [url.href, { method, headers: { [source.name]: user } }];
    case 'cookie':
      return [url.href, { method, headers: { cookie: `${source.name}=${user}` } }];
    case 'query':
      url.searchParams.set(source.name, user);
      return [url.href, { method }];
    case 'path': {
      const segments = url.pathname.split('/');
      segments[source.segment] = user;
      url.pathname = segments.join('/');
      return [url.href, { method }];
    }
  }
}
