/** Parses a scenario file, or reports all of its problems with their positions. Pure. */
import { entriesOf, keysOf, valueAt } from '@holdfast/base';
import { nearestName } from '@holdfast/base/text';
import { parseWithSchema, type ValidationFinding } from '@holdfast/spec/schema';
import { requestName } from './request-name.ts';
import { keepPlaces, scenarioSchema, type ScenarioFile } from './scenario-schema.ts';
import {
  placeholdersOf,
  type Headers,
  type KeepSource,
  type Scenario,
  type Step,
  type UserRequest,
} from './scenario.ts';
import { GIVEN_NAMES, parseTemplate, placeholdersIn, type Placeholder, type Template } from './template.ts';

type RequestInFile = ScenarioFile['start'][number];

/** Values below these keys may be passwords or tokens. They are usually made up, but not always. */
const SECRET_KEYS = new Set(['headers', 'body', 'form', 'data', 'choices', 'add', 'remove']);

/** Matches a `${` that does not begin a valid placeholder. */
const BAD_PLACEHOLDER = /\$\{(?!(other\.)?[A-Za-z_][A-Za-z0-9_]*\})/;

interface Names {
  readonly own: readonly string[];
  /** The names available after `other.`, which exclude values kept from responses. */
  readonly ofOthers: readonly string[];
}

/**
 * @param file the file's name for messages and reports
 * @throws FileError with every problem, in file order
 */
export function parseScenario(text: string, file: string): Scenario {
  return parseWithSchema(text, file, {
    schema: scenarioSchema,
    knownKeys: (path) => (path.at(-2) === 'keep' ? Object.keys(keepPlaces) : undefined),
    mayBeSecret: (path, data) => path.some((key) => SECRET_KEYS.has(key)) || hasQuery(valueAt(data, ...path)),
    checkData: unknownPlaceholders,
    convert: (content) => toScenario(content, file),
    checkValue: stuckSteps,
  });
}

function hasQuery(value: unknown): boolean {
  return typeof value === 'string' && value.includes('?');
}

function toScenario({ users, headers, start, steps, end, target }: ScenarioFile, source: string): Scenario {
  const data = Object.entries(users.data).map(([name, text]) => [name, parseTemplate(text)] as const);
  return {
    source,
    target,
    users: { ...users, data: Object.fromEntries(data) },
    headers: toHeaders(headers),
    start: start.map(toRequest),
    steps: steps.map(toStep),
    end: end.map(toRequest),
  };
}

function toStep({ name, weight, ...request }: ScenarioFile['steps'][number]): Step {
  const asked = toRequest(request);
  return { ...asked, name: name ?? requestName(asked), weight };
}

function toRequest({ method, path, headers, body, form, status, keep }: RequestInFile): UserRequest {
  const request = {
    method: method ?? 'GET',
    path: parseTemplate(path),
    headers: toHeaders(headers),
    ...(body === undefined ? {} : { body: parseTemplate(body) }),
    ...(status === undefined ? {} : { status }),
    keep: Object.fromEntries(Object.entries(keep).map(([name, source]) => [name, toKeepSource(source)])),
  };
  if (form === undefined) return request;
  if (method === 'GET' || method === 'HEAD')
    return { ...request, path: [...request.path, path.includes('?') ? '&' : '?', ...toForm(form)] };
  return {
    ...request,
    method: method ?? 'POST',
    headers: [['content-type', ['application/x-www-form-urlencoded']], ...request.headers],
    body: toForm(form),
    needsReferer: true,
  };
}

/** The literal text is encoded here, and each placeholder's value when it is filled in. */
function toForm(form: Readonly<Record<string, string>>): Template {
  const encoded = (text: string): string => encodeURIComponent(text.toWellFormed());
  return Object.entries(form).flatMap(([name, value], at) => [
    `${at === 0 ? '' : '&'}${encoded(name)}=`,
    ...parseTemplate(value).map((part) => (typeof part === 'string' ? encoded(part) : part)),
  ]);
}

function toKeepSource(source: RequestInFile['keep'][string]): KeepSource {
  if (typeof source === 'string') return source.split('.');
  const [from, name] = Object.entries(source)[0] ?? [];
  return { from, name } as KeepSource;
}

function toHeaders(headers: Readonly<Record<string, string>>): Headers {
  return Object.entries(headers).map(([name, value]) => [name.toLowerCase(), parseTemplate(value)]);
}

/** Finds steps that no user could ever take, because they depend on values that only they or each other keep. */
function stuckSteps({ users, start, steps }: Scenario): ValidationFinding[] {
  const kept = ({ keep }: UserRequest): string[] => Object.keys(keep);
  const given = [...GIVEN_NAMES, ...Object.keys(users.data), ...Object.keys(users.choices)];
  const known = new Set([...given, ...start.flatMap(kept)]);
  const lacking = (step: UserRequest): Placeholder | undefined =>
    placeholdersOf(step).find(({ name }) => !known.has(name));
  for (let before = 0; before < known.size;) {
    before = known.size;
    for (const name of steps.filter((step) => lacking(step) === undefined).flatMap(kept)) known.add(name);
  }
  return steps.flatMap((step, at): ValidationFinding[] => {
    const name = lacking(step)?.name;
    if (name === undefined) return [];
    const expected = `a request in start, or a step that can be taken without it, that keeps "${name}"`;
    const message = `no user can ever take this step; expected ${expected}`;
    return [{ path: ['steps', String(at)], part: 'value', message, expected }];
  });
}

/** Returns a finding for each `${name}` placeholder in the unvalidated data that is not defined. */
function unknownPlaceholders(data: unknown): ValidationFinding[] {
  const about = keysOf(valueAt(data, 'users', 'data'));
  const choices = keysOf(valueAt(data, 'users', 'choices'));
  const ofOthers = ['user', ...about];
  const own = [...GIVEN_NAMES, ...about, ...choices, ...kept(data, 'start'), ...kept(data, 'steps')];
  return [
    ...check(valueAt(data, 'users', 'data'), ['users', 'data'], { own: ['user'], ofOthers: [] }),
    ...['headers', 'start', 'steps', 'end'].flatMap((key) =>
      check(valueAt(data, key), [key], { own, ofOthers }),
    ),
  ];
}

function kept(data: unknown, list: string): string[] {
  const requests = valueAt(data, list);
  return Array.isArray(requests) ? requests.flatMap((request) => keysOf(valueAt(request, 'keep'))) : [];
}

function check(value: unknown, path: readonly string[], names: Names): ValidationFinding[] {
  if (typeof value === 'string') return checkText(value, path, names);
  const children = Array.isArray(value)
    ? value.map((child: unknown, at) => [String(at), child] as const)
    : entriesOf(value);
  return children.flatMap(([key, child]) => check(child, [...path, key], names));
}

function checkText(text: string, path: readonly string[], { own, ofOthers }: Names): ValidationFinding[] {
  const expected = `\${NAME} with one of ${own.join(', ')}`;
  const finding = (message: string): ValidationFinding => ({ path, part: 'value', message, expected });
  const wrong = placeholdersIn(parseTemplate(text)).flatMap(({ name, ofOther }) => {
    const known = ofOther ? ofOthers : own;
    if (known.includes(name)) return [];
    const nearest = nearestName(name, known);
    const prefix = ofOther ? 'other.' : '';
    const hint =
      nearest === undefined ? `there is ${known.join(', ')}` : `did you mean "${prefix}${nearest}"?`;
    return [finding(`nothing is called "${prefix}${name}" here; ${hint}`)];
  });
  return BAD_PLACEHOLDER.test(text)
    ? [...wrong, finding(`after \${ comes a name and }; expected ${expected}`)]
    : wrong;
}
