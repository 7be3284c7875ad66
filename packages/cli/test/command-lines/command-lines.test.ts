/** Checks that every command line in a message or in the manual exists, with its flags, on its platform. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { checkLine, platformOfCommand, program, type Platform, type Verdict } from './check-line.ts';
import { commandLinesIn, passagesOf, type CommandLine, type Passage } from './find-lines.ts';

const FILES = globSync(
  [
    'README.md',
    'docs/**/*.md',
    'examples/**/README.md',
    'packages/*/src/**/*.{ts,tsx,html}',
    '{packages,e2e}/*/{,docs/}*.md',
    'charts/**/*.{yaml,json,tpl,txt}',
  ],
  {
    exclude: [
      '**/node_modules',
      '**/.holdfast',
      '**/*.test.ts',
      'packages/testing/**',
      'packages/cli/src/completion.ts',
    ],
  },
);

/** Texts in which `holdfast` is followed by a word, but is not the program. */
const NOT_COMMANDS =
  /maintenance is on|dependency holdfast there|for image in holdfast|\/\* holdfast migration \*\//g;

/** The files that only one platform runs, and the pages about only one. All others are shared. */
const PLACES: Readonly<Record<Platform, RegExp>> = {
  machine: /^packages\/(.*\/)?(machine|acme)\/|^docs\/.*\/(tutorial|one-server|starting-at-boot)\./,
  Kubernetes: /^charts\/|^packages\/(.*\/)?(kubernetes|kube)\/|^docs\/(.*\/)?kubernetes/,
};
const NAMED: Readonly<Record<Platform, RegExp>> = {
  machine: /\bmachines?\b/i,
  Kubernetes: /\b(Kubernetes|clusters?|kubectl|Helm)\b|--context/i,
};
/** The help lists the commands in groups that name their platform. */
const HELP = 'docs/reference/command-line.md';
const PLATFORMS = ['machine', 'Kubernetes'] as const;

function platformOfFile(file: string): Platform | undefined {
  const name = /^packages\/(?:cli|client)\/src\/([\w-]+)\.ts$/.exec(file)?.[1];
  const command = program.commands.find((one) => one.name() === name);
  return (command && platformOfCommand(command)) ?? PLATFORMS.find((platform) => PLACES[platform].test(file));
}

/** The commands in these files get `holdfast` put in front later. */
const COMPOSED = [
  'packages/client/src/operations.ts',
  'packages/engine/src/controller/problems/find-problems.ts',
];

/** The manual often leaves `holdfast` out too, as in `up --dry-run`. */
function shortLinesIn(file: string, text: string): CommandLine[] {
  const isComposed = COMPOSED.includes(file);
  const spans =
    file.endsWith('.md') && !text.startsWith('```') ? text.split('`').filter((_, n) => n % 2) : [];
  return (isComposed ? [text] : spans).flatMap((span) => {
    const command = program.commands.find((one) => span.startsWith(`${one.name()} `));
    const isCommand = command && (isComposed || command.commands.length > 0 || span.includes(' --'));
    return isCommand ? commandLinesIn(`\`holdfast ${span}\``).slice(0, 1) : [];
  });
}

function wrongPlatform(file: string, { text, lead }: Passage, { needs, namesCluster }: Verdict): string[] {
  const own = platformOfFile(file);
  if (needs === undefined || needs === own || NAMED[needs].test(`${lead}\n${text}`)) return [];
  if (file === HELP || (own === undefined && namesCluster)) return [];
  return [`it works only on ${needs === 'machine' ? 'a machine' : needs}, and the text does not say so`];
}

/** Returns each command line in a file, with what is wrong with it. */
function check(file: string, source: string): { line: string; mistakes: string[] }[] {
  if (/^packages\/[^/]+\/src\//.test(file) && !source.includes('holdfast ') && !COMPOSED.includes(file))
    return [];
  return passagesOf(file, source.replaceAll(NOT_COMMANDS, '')).flatMap((passage) => {
    const report = (line: CommandLine, more: (verdict: Verdict) => string[]) => {
      const verdict = checkLine(line);
      return {
        line: ['holdfast', ...line.words].join(' '),
        mistakes: [...verdict.mistakes, ...more(verdict)],
      };
    };
    return [
      ...commandLinesIn(passage.text).map((line) => report(line, (one) => wrongPlatform(file, passage, one))),
      ...shortLinesIn(file, passage.text).map((line) => report(line, () => [])),
    ];
  });
}

const found = FILES.flatMap((file) =>
  check(file, readFileSync(file, 'utf8')).map((one) => ({ file, ...one })),
);

test('every command line in a message or the manual exists, with its flags, on that platform', () => {
  assert.deepEqual(
    found.flatMap(({ file, line, mistakes }) => mistakes.map((mistake) => `${file}: ${line}: ${mistake}`)),
    [],
  );
});

test('command lines are found in every kind of file', (t) => {
  const least = {
    'packages/': 200,
    'packages/dashboard/src/': 2,
    'packages/client/src/operations.ts': 3,
    'packages/engine/src/controller/problems/': 9,
    'docs/': 400,
    'charts/': 10,
    'examples/': 10,
    'README.md': 5,
  };
  for (const [place, count] of Object.entries(least)) {
    const { length } = found.filter(({ file }) => file.startsWith(place));
    t.diagnostic(`${place}: ${length}`);
    assert.ok(length >= count, `${place} has only ${length}`);
  }
});

test('a wrong command, flag, argument or platform is caught', () => {
  const broken: readonly (readonly [file: string, text: string, mistake: RegExp])[] = [
    ['docs/a.md', 'Run `holdfast stats`.', /has no command stats/],
    ['docs/a.md', '| Run `holdfast database failover`. |', /has no command failover/],
    ['docs/a.md', 'Run `holdfast status\n--wach`.', /has no flag --wach/],
    ['docs/a.md', 'Run `migrate repair --done V2`.', /has no flag --done/],
    ['docs/a.md', '```sh\nholdfast logs web \\\n  -x\n```', /has no flag -x/],
    ['docs/a.md', '```sh\nholdfast status web\n```', /takes no argument web/],
    ['docs/a.md', '`holdfast completion csh`', /not one of/],
    ['docs/a.md', 'On a machine: `holdfast up --context prod`', /has no flag --context/],
    ['docs/a.md', '`holdfast metrics --scrape-config --context prod`', /mixes/],
    ['docs/a.md', '| a |\n| On a cluster |\n| Run `holdfast rollback`. |', /only on Kubernetes/],
    ['docs/a.md', '## On Kubernetes\n\n## Other\n\nRun `holdfast rollback`.', /only on Kubernetes/],
    ['docs/kubernetes/installation.md', 'Run `holdfast up`.', /only on a machine/],
    ['charts/app/templates/NOTES.txt', 'holdfast metrics --scrape-config', /only on a machine/],
    ['packages/engine/src/a.ts', "f(/['{]/, 'Run: holdfast backup ' + 'later')", /has no command later/],
    ['packages/engine/src/a.ts', 'f(`See: holdfast logs ${f({ a: `}` })} --tail`)', /has no flag --tail/],
    ['packages/engine/src/a.ts', "f(`See: holdfast status${all ? ' --all' : ''}`)", /has no flag --all/],
    ['packages/engine/src/a.tsx', "f(<p>It's <code>holdfast stats</code></p>)", /has no command stats/],
    ['packages/engine/src/a.ts', "f('Start it: holdfast up')", /only on a machine/],
    ['packages/kubernetes/src/a.ts', "f('Start it: holdfast up')", /only on a machine/],
    ['packages/machine/src/a.ts', "f('Go back: holdfast rollback')", /only on Kubernetes/],
    ['packages/machine/src/a.ts', "f('See: holdfast open --port 1')", /only on Kubernetes/],
    ['packages/engine/src/controller/problems/find-problems.ts', "f('backup lists')", /has no command lists/],
  ];
  for (const [file, text, mistake] of broken)
    assert.match(
      check(file, text)
        .flatMap(({ mistakes }) => mistakes)
        .join('\n'),
      mistake,
      text,
    );
});
