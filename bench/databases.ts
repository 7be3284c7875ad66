/** Measures what 20 databases cost, beside the same tables in one. */
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { untilRedundant } from '@holdfast/machine/testing/database-sql';
import { services } from '@holdfast/testing/services';
import type { Bench } from './bench.ts';
import { format } from './measurement.ts';

const DATABASES = 20;
const TABLES = 200;
const GOAL = 1.5;
const COMMAND_TIMEOUT_MS = 600_000;

export const databases: Bench = {
  title: `up, a base backup and a switchover with ${DATABASES} databases`,
  async run(progress) {
    const one = await secondsWith(1, progress);
    const many = await secondsWith(DATABASES, progress);
    return [...many].map(([name, value]) => {
      const peer = one.get(name) ?? Number.NaN;
      const about = `${TABLES} tables in ${DATABASES} databases with migrations, on three servers; peer: the same in one`;
      return { name: `databases.${name}`, value, unit: 's', peer, goal: GOAL * peer, about };
    });
  },
};

function createApp(count: number): Promise<AppFolder> {
  const names = Array.from({ length: count }, (_, index) => `part${index}`);
  const additional = names.slice(1).map((name) => `${name}: { migrations: { path: ./${name} } }`);
  const file = `name: part0
services:
  web: { run: "${services.counter}", instances: { min: 1 }, databases: [${names.join(', ')}] }
database: { topology: replication, memory: 256Mi, additional: { ${additional.join(', ')} } }
migrations: { path: ./part0 }
backup: { to: ./backups }
`;
  // Dry runs are cached by their text, and a user's first one is not.
  const prefix = `t${Date.now()}`;
  const tables = Array.from(
    { length: TABLES / count },
    (_, index) => `CREATE TABLE ${prefix}_${index} (id INT PRIMARY KEY, name VARCHAR(40), KEY (name));\n`,
  );
  const files = Object.fromEntries(names.map((name) => [`${name}/V1__tables.sql`, tables.join('')]));
  return AppFolder.create(file, { files });
}

async function secondsWith(count: number, progress: (text: string) => void): Promise<Map<string, number>> {
  await using app = await createApp(count);
  const seconds = new Map<string, number>();
  const command = async (...args: string[]): Promise<void> => {
    const { code, stdout, stderr } = await app.run(args, COMMAND_TIMEOUT_MS);
    if (code !== 0) throw new Error(`${args.join(' ')} ended with ${code}: ${stdout}${stderr}`);
  };
  const measure = async (name: string, ...args: string[]): Promise<void> => {
    const began = performance.now();
    await command(...args);
    const took = (performance.now() - began) / 1_000;
    seconds.set(name, took);
    progress(`${count} databases, ${name}: ${format(took)} s`);
    await untilRedundant(app);
  };
  await measure('first-up', 'up', '--detach');
  // The first ones wait for the comparison and the base backup that follow the migrations.
  await command('database', 'switchover');
  await command('backup', 'now');
  await untilRedundant(app);
  await measure('base-backup', 'backup', 'now');
  await measure('switchover', 'database', 'switchover');
  await measure('unchanged-up', 'up', '--detach');
  await command('down');
  await measure('up-after-down', 'up', '--detach');
  return seconds;
}
