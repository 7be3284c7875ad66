// `npm run soak`: the long counts. The same tests as in `npm test`, which runs a seeded sample of each, and the long drills.
//   npm run soak                                        all parts with all their counts
//   npm run soak -- migration --kills 1000 --seed 7     a part, with counts of its own (0 leaves a test out)
// Ends with the sums of all tests. A seed that is not given is made up, and printed.
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { installPackages, node, root, run } from './set-up.js';
import { PARTS } from './soak-parts.js';

const counted = Object.assign({}, ...Object.values(PARTS));
const names = Object.values(counted).flatMap((counts) => Object.keys(counts));
const { parts, counts, seed } = wishes();

const chosen = Object.assign({}, ...parts.map((part) => PARTS[part]));
for (const [name, count] of Object.values(chosen).flatMap((counts) => Object.entries(counts)))
  process.env[`HOLDFAST_${name}`] = counts.get(name) ?? process.env[`HOLDFAST_${name}`] ?? String(count);
const wanted = Object.keys(chosen).filter((place) => {
  const own = Object.keys(chosen[place]);
  return own.length === 0 || own.some((name) => process.env[`HOLDFAST_${name}`] !== '0');
});
process.env.HOLDFAST_SEED = seed;
process.env.HOLDFAST_SOAK = '1';

installPackages();
const told = Object.values(chosen).flatMap((counts) => Object.keys(counts).map(countOf));
process.stderr.write(`seed ${seed}${told.map((count) => `, ${count}`).join('')}\n`);
run(node, [join(root, 'test', 'runner', 'main.ts'), ...wanted]);

/** Parses the command line into the parts, the counts by name, and the seed. */
function wishes() {
  const options = ['seed', ...names.map(optionOf)];
  try {
    const { positionals, values } = parseArgs({
      allowPositionals: true,
      options: Object.fromEntries(options.map((name) => [name, { type: 'string' }])),
    });
    const unknown = positionals.find((part) => !(part in PARTS));
    if (unknown !== undefined) throw new Error(`there is no part ${unknown}`);
    const wrong = Object.entries(values).find(([, value]) => !/^\d+$/.test(value));
    if (wrong) throw new Error(`--${wrong[0]} needs a whole number`);
    return {
      parts: positionals.length > 0 ? positionals : Object.keys(PARTS),
      counts: new Map(names.map((name) => [name, values[optionOf(name)]])),
      seed: values.seed ?? process.env.HOLDFAST_SEED ?? String(Math.floor(Math.random() * 2 ** 31)),
    };
  } catch (error) {
    process.stderr.write(
      `${error.message}\nusage: npm run soak [-- PART... --COUNT N --seed N]\n  parts: ${Object.keys(PARTS).join(' ')}\n  counts: ${names.map(optionOf).join(' ')}\n`,
    );
    process.exit(2);
  }
}

/** GALERA_KILLS is --galera-kills. */
function optionOf(name) {
  return name.toLowerCase().replaceAll('_', '-');
}

function countOf(name) {
  return `${optionOf(name)} ${process.env[`HOLDFAST_${name}`]}`;
}
