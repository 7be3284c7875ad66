/** Compares how `init` and the real Compose read random projects. HOLDFAST_SEED chooses them, and HOLDFAST_RUNS sets their number. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdir, mkdtempDisposable, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import * as fc from 'fast-check';
import type { Compose, ComposeService } from '../src/compose/project/compose-schema.ts';
import { loadProject } from '../src/compose/project/load-project.ts';
import { revealed } from '../src/compose/project/placeholder.ts';
import { cachedProgram } from '../../../test/cluster/programs.ts';

const SEED = Number(process.env['HOLDFAST_SEED'] ?? 1);
const RUNS = Number(process.env['HOLDFAST_RUNS'] ?? 200);
const SHELL = { S: 'shell' };

type Text = fc.Arbitrary<string>;
type Files = Readonly<Record<string, string>>;

const one = (...choices: (string | Text)[]): Text =>
  fc.oneof(...choices.map((choice) => (typeof choice === 'string' ? fc.constant(choice) : choice)));
const all = (...parts: (string | Text)[]): Text =>
  fc.tuple(...parts.map((part) => one(part))).map((texts) => texts.join(''));
const some = (part: Text, separator = '', minLength = 0): Text =>
  fc.uniqueArray(part, { minLength, maxLength: 4 }).map((texts) => texts.join(separator));

const name = one('A', 'B', 'C', 'S', 'TOKEN');
const reference = (word: Text): Text =>
  one(all('$', name), all('${', name, '}'), all('${', name, one(':-', '-', ':+', '+'), word, '}'));
const piece = one(
  one('x', 'é', ' ', '#', ' #', '=', ':', '$$', '${COMPOSE_PROJECT_NAME}'),
  reference(one('', 'd', reference(one('e f')))),
);
const dotenvValue = one(
  some(one(piece, one('x"', "x'", '\\n'))),
  all('"', some(one(piece, one('\\"', '\\n', '\\\\', '\\$A', '\\q', "'", '\n'))), '"', one('', ' # comment')),
  all("'", some(one(piece, one("\\'", '\\n', '"', '\n'))), "'"),
).map((text) => text.replaceAll('COMPOSE_PROJECT_NAME', 'A'));
const assignment = all(one('', 'export ', '  '), name, one('=', ' = ', ': '), dotenvValue);
const dotenv = some(all(one(assignment, assignment, one(name, '# comment', '')), one('\n', '\r\n')));

const scalar = one(
  all('"', some(piece), '"'),
  one('null', '1.10', '022', '089', '0x1F', 'True', 'yes', '12345678'),
);
const variables = one(
  all('{ A: ', scalar, ', ', one('B', 'TOKEN', 'D'), ': ', scalar, ' }'),
  all('["', name, one('', all('=', some(piece))), '"]'),
);
const list = (...items: string[]): Text => all('[', some(one(...items), ', ', 1), ']');
const KEYS: Readonly<Record<string, Text>> = {
  environment: variables,
  env_file: one(
    'a.env',
    list('a.env', 'b.env', '{ path: none.env, required: false }', '{ path: raw.env, format: raw }'),
  ),
  command: one(all('["', some(piece), '"]'), `a 'b c' "d\\"e" f\\ g`, 'a && b', 'a "b\\nc" > d'),
  ports: list('"80"', '"8080:80"', '"127.0.0.1:81:81"', '{ target: 80, published: "8080" }'),
  volumes: one(
    '["./a:/a", /c]',
    '["../b:/a:ro"]',
    '["data:/b"]',
    '[{ type: bind, source: ./c, target: /b }]',
  ),
  healthcheck: one('{ test: a b }', '{ test: [CMD, c] }'),
  build: one('.', './app', all('{ context: ., args: ', variables, ' }')),
};

function service(title: string, parents: readonly string[], hasTags = false): Text {
  const keys = Object.entries(KEYS).map(([key, value]) => {
    const line = all(`    ${key}: `, value, '\n');
    return hasTags
      ? one('', line, line, all(`    ${key}: `, one('!reset null', all('!override ', value)), '\n'))
      : one('', line);
  });
  return all(
    `  ${title}:\n    image: ${title}\n`,
    one('', ...parents.map((parent) => `    extends: ${parent}\n`)),
    ...keys,
  );
}

const OTHER = '{ file: base/common.yaml, service: common }';
const projects: fc.Arbitrary<Files> = fc.record({
  'compose.yaml': all(
    one('', 'name: named\n'),
    one(
      '',
      'include: [part/compose.yaml]\n',
      'include: [{ path: part/compose.yaml, env_file: a.env, project_directory: base }]\n',
    ),
    'volumes: { data: {} }\nservices:\n',
    service('web', [OTHER]),
    service('worker', ['web', OTHER], true),
  ),
  'compose.override.yaml': all('services:\n', service('web', [], true)),
  'base/common.yaml': all('services:\n', service('root', []), service('common', ['root'])),
  'part/compose.yaml': all('services:\n', service('part', [])),
  ...Object.fromEntries(
    ['.', 'base', 'part'].flatMap((folder) => [
      ...['.env', 'a.env', 'b.env'].map((file): [string, Text] => [join(folder, file), dotenv]),
      [join(folder, 'raw.env'), one('C="$A" # raw\n')] as const,
    ]),
  ),
});

function comparable(service: ComposeService, folder: string, text: (value: string) => string): object {
  const { image, environment, command, ports = [], volumes = [], healthcheck, build } = service;
  const values = (map: ComposeService['environment'] = {}): object =>
    Object.fromEntries(
      Object.entries(map).flatMap(([key, value]) => (value === null ? [] : [[key, text(value)]])),
    );
  return {
    image,
    environment: values(environment),
    command: command?.map(text),
    ports: new Set(ports.map(({ host_ip = '', published, target }) => `${host_ip} ${published} ${target}`)),
    volumes: new Set(
      volumes.map(
        ({ type, source = '', target, read_only = false }) =>
          `${type} ${resolve(folder, source)} ${target} ${read_only}`,
      ),
    ),
    test: healthcheck?.test,
    build: build && [resolve(folder, build.context ?? '.'), values(build.args)],
  };
}

/** `misread` changes the files as `init` sees them. */
async function compare(
  program: string,
  files: Files,
  misread: (text: string) => string = String,
): Promise<void> {
  await using temporary = await mkdtempDisposable(join(tmpdir(), 'holdfast-compose-'));
  const folder = temporary.path;
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(folder, path)), { recursive: true });
    await writeFile(join(folder, path), text);
  }
  const env = { ...SHELL, HOME: folder, DOCKER_HOST: `unix://${folder}/no-engine` };
  const { stdout } = await promisify(execFile)(program, ['config', '--format=json'], { cwd: folder, env });
  const project = await loadProject({
    folder,
    shell: SHELL,
    read: (path) => readFile(resolve(folder, path), 'utf8').then(misread, () => undefined),
  });
  assert.ok(project);
  const ours = Object.entries(project.compose.services ?? {}).map(([key, found]) => [
    key,
    comparable({ ...found, environment: project.variables.get(key) }, folder, revealed),
  ]);
  // Compose doubles each dollar sign, so that its output can be read again.
  const theirs = Object.entries((JSON.parse(stdout) as Compose).services ?? {}).map(([key, found]) => [
    key,
    comparable(found, folder, (value) => value.replaceAll('$$', '$')),
  ]);
  assert.deepEqual(Object.fromEntries(ours), Object.fromEntries(theirs));
}

test('variables, env files, overrides, extends and include mean what they mean to Compose', async () => {
  const program = await cachedProgram('docker-compose');
  await fc.assert(
    fc.property(projects, (files) => compare(program, files)),
    { seed: SEED, numRuns: RUNS, endOnFailure: true },
  );
});

test('the comparison catches a reader that cuts a value at its #', async () => {
  const files = {
    '.env': 'A=room#4\n',
    'compose.yaml': 'services: { web: { image: web, environment: [A] } }',
  };
  await assert.rejects(
    compare(await cachedProgram('docker-compose'), files, (text) => text.replace(/#.*/, '')),
    assert.AssertionError,
  );
});
