import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DB, FOR_A_MACHINE, project, translate, WEB, type Outcome } from '../../test/compose-projects.ts';

const URL = 'jdbc:mariadb://db/shop';
const MIGRATE = `-url=${URL} -user=ann -password=hunter2 migrate`;
const MOUNTED = { command: MIGRATE, volumes: ['./sql:/flyway/sql'] };

function withFlyway(
  flyway: object,
  files: Record<string, string> = {},
  others: object = {},
): Promise<Outcome> {
  return translate({
    ...project({ web: WEB, schema: { image: 'flyway/flyway:11', ...flyway }, db: DB, ...others }),
    'sql/V1__a.sql': 'CREATE TABLE a (id INT);',
    ...files,
  });
}

test("Flyway's files become the migrations, wherever its settings and its files come from", async () => {
  const built = { image: undefined, build: '.' };
  const conf = `flyway.url=${URL}\nflyway.password=hunter2\nflyway.locations=filesystem:/m`;
  const cases: [flyway: object, files?: Record<string, string>][] = [
    [{ ...MOUNTED, restart: 'always' }],
    [{ command: MIGRATE, volumes: ['.:/flyway/sql'] }],
    [{ ...MOUNTED, image: 'boxfuse/flyway', entrypoint: 'wait-for db:3306 -- flyway' }],
    [
      { volumes: [...MOUNTED.volumes, './run.sh:/run.sh'], entrypoint: 'sh /run.sh' },
      { 'run.sh': `#!/bin/sh\nsleep 9\nflyway \\\n ${MIGRATE}\n` },
    ],
    [
      { command: `${MIGRATE} -locations=filesystem:/project/sql`, volumes: ['.:/project'] },
      { 'other/V1__b.sql': '' },
    ],
    [
      {
        command: 'migrate',
        environment: { FLYWAY_URL: URL, FLYWAY_LOCATIONS: 'filesystem:m' },
        volumes: ['./sql:/flyway/m'],
      },
    ],
    [{ command: 'migrate', volumes: ['./sql:/m', './conf:/flyway/conf'] }, { 'conf/flyway.conf': conf }],
    [
      { command: '-configFiles=/a.config migrate', volumes: ['./sql:/m', './a.config:/a.config'] },
      { 'a.config': conf },
    ],
    [
      { command: 'migrate', volumes: ['./sql:/m', './flyway.toml:/flyway/flyway.toml'] },
      {
        'flyway.toml': `[environments.default]\nurl = "${URL}"\n[flyway]\nlocations = [\n"filesystem:/m"\n]`,
      },
    ],
    [{ ...MOUNTED, entrypoint: ['sh', '-c'], command: [`sleep 5 && flyway ${MIGRATE}`] }],
    [{ ...MOUNTED, command: '-url=jdbc:mysql://db -schemas=shop migrate' }],
    [{ ...built, command: MIGRATE }, { Dockerfile: 'FROM flyway/flyway\nCOPY sql ./sql' }],
    [
      built,
      {
        Dockerfile: `FROM redgate/flyway\nENV FLYWAY_URL=${URL}\nCOPY sql/*.sql /flyway/sql/\nCMD ["migrate"]`,
      },
    ],
  ];
  for (const [flyway, files] of cases) {
    const { at, notes } = await withFlyway(flyway, files);
    assert.deepEqual(
      [at('migrations'), at('services.schema')],
      [{ path: './sql' }, undefined],
      JSON.stringify(flyway),
    );
    assert.equal(notes.filter((line) => line.startsWith('services.schema')).length, 1, notes.join('\n'));
  }
});

test('several locations become their common folder, unless that has files which Flyway did not read', async () => {
  const flyway = { command: MIGRATE, volumes: ['./db/a:/flyway/sql/a', './db/b:/flyway/sql/b'] };
  const files = { 'db/a/V1__a.sql': '', 'db/b/R__b.sql': '' };
  assert.deepEqual((await withFlyway(flyway, files)).at('migrations'), { path: './db' });
  const { at, said } = await withFlyway(flyway, { ...files, 'db/demo/V2__c.sql': '' });
  assert.equal(at('migrations'), undefined);
  assert.match(said, /also has db\/demo\/V2__c.sql/);
});

test('what Flyway did and Holdfast does not is named', async () => {
  const cases: [options: string, note: RegExp, files?: Record<string, string>][] = [
    ['-baselineOnMigrate=true', /baseline is left out/],
    ['-target=1', /target is left out; Holdfast applies every file/],
    ['-initSql=hunter2', /initSql is left out/],
    ['clean', /clean is not run/],
    [
      '-placeholders.key=hunter2',
      /only from sql\/flyway.conf; set flyway.placeholders.key there/,
      { 'sql/V2__b.sql': "DO '${key}'" },
    ],
    ['', /afterMigrate.sql is no versioned/, { 'sql/afterMigrate.sql': '' }],
    ['', /remove them from sql\/V2__b.sql/, { 'sql/V2__b.sql': 'USE shop;' }],
  ];
  for (const [options, note, files] of cases)
    assert.match((await withFlyway({ ...MOUNTED, command: `${options} ${MIGRATE}` }, files)).said, note);
  const { said } = await withFlyway(MOUNTED, {
    'sql/V2__b.sql': "DO '${key}'",
    'sql/flyway.conf': 'flyway.placeholders.key=1',
  });
  assert.doesNotMatch(said, /placeholders/);
});

test('Flyway is left out if it does not migrate the managed database', async () => {
  for (const command of [
    `-url=${URL} info`,
    '-url=jdbc:postgresql://pg/shop migrate',
    'migrate',
    `${MIGRATE} -schemas=shop,other`,
  ]) {
    const { at, said } = await withFlyway({ ...MOUNTED, command });
    assert.equal(at('migrations'), undefined, command);
    assert.match(said, /schema: left out/);
  }
});

test("Flyway's files stay the migrations beside another task, and beside code that runs outside Compose", async () => {
  const { at, said } = await withFlyway(MOUNTED, {}, { task: { image: WEB.image, command: 'app migrate' } });
  assert.deepEqual(at('migrations'), { path: './sql' });
  assert.match(said, /task: left out/);
  assert.deepEqual((await withFlyway(MOUNTED, FOR_A_MACHINE, { web: undefined })).at('migrations'), {
    path: './sql',
  });
});

test('each database gets the files of its own Flyway container', async () => {
  const second = (folder: string): Promise<Outcome> =>
    translate({
      ...project({
        web: WEB,
        schema: { image: 'flyway/flyway:11', command: MIGRATE, volumes: ['./sql:/flyway/sql'] },
        audit: {
          image: 'flyway/flyway:11',
          command: MIGRATE.replace('/shop', '/audit'),
          volumes: [`./${folder}:/flyway/sql`],
        },
        db: DB,
      }),
      'sql/V1__a.sql': '',
      [`${folder}/V2__b.sql`]: '',
    });
  const { at, said } = await second('audit');
  assert.deepEqual(at('migrations'), { path: './sql' });
  assert.deepEqual(at('database.additional'), { audit: { migrations: { path: './audit' } } });
  assert.match(said, /audit: became `database.additional.audit.migrations`.*take-over --database audit`/);
  const nested = await second('sql/audit');
  assert.deepEqual(nested.at('database.additional'), { audit: {} });
  assert.match(nested.said, /database.additional.audit.migrations: left out of holdfast.yaml/);
});
