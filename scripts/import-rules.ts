/**
 * The direction of imports in `src/`, as rules for the linter. There are no exceptions: code that needs something from
 * a higher layer has to move, or take it as an argument.
 */
import { globSync } from 'node:fs';
import { dirname, relative } from 'node:path';
import type { OxlintOverride } from 'oxlint';

/** A folder may import the layers below its own, and not the other folders of its layer. */
const LAYERS: readonly (readonly string[])[] = [
  ['cli'],
  ['daemon', 'dashboard'],
  ['drill', 'capacity'],
  ['load'],
  ['client'],
  ['controller'],
  ['platform'],
  ['release'],
  ['backup', 'kube', 'ledger', 'migration', 'routing', 'scaling'],
  ['database', 'session'],
  ['protocol'],
  ['app'],
  ['base'],
];

/** The code that is specific to each platform. */
const INTERNALS = {
  machine: ['platform/machine', 'client/machine', 'controller/machine', 'load/machine'],
  kubernetes: ['platform/kubernetes', 'client/kubernetes', 'load/kubernetes', 'kube'],
} as const;

/** Services load the ledger's client, and auditors its proofs, so neither may pull in the database driver. */
const LEDGER_SDK = ['ledger/client', 'ledger/merkle'];
const LEDGER_SERVER = ['ledger/sequencer', 'ledger/service', 'ledger/log-reader.ts', 'database'];

/** @param folder a path below `src/`, such as `client/kubernetes/logs` */
export function forbiddenFor(folder: string): string[] {
  const [top = '', second] = folder.split('/');
  const layer = LAYERS.findIndex((names) => names.includes(top));
  if (layer === -1) throw new Error(`src/${top} has no layer in scripts/import-rules.ts`);
  const above = LAYERS.slice(0, layer + 1).flat();
  const platform = top === 'kube' ? 'kubernetes' : second;
  // The client and the daemons choose a platform. Everywhere else only a folder named after one may know it.
  const choosesPlatform = top === 'daemon' || (top === 'client' && second === undefined);
  const internals = Object.entries(INTERNALS).flatMap(([name, paths]) =>
    choosesPlatform || name === platform ? [] : paths,
  );
  const server = LEDGER_SDK.includes(`${top}/${second}`) ? LEDGER_SERVER : [];
  return [...above.filter((name) => name !== top), ...internals, ...server];
}

/** Returns a rule for each folder, because a pattern matches the relative path as it is written in the import. */
export function importRules(): OxlintOverride[] {
  const files = globSync('*/**/*.{ts,tsx}', { cwd: new URL('../src', import.meta.url) });
  return [...new Set(files.map(dirname))].map((folder) => {
    const paths = forbiddenFor(folder).map((path) => relative(folder, path));
    const regex = `^(\\./)?(${paths.map((path) => path.replaceAll('.', '\\.')).join('|')})(/|$)`;
    const message =
      'Imports point down the layers in scripts/import-rules.ts, and into a platform only from its own folders.';
    return {
      files: [`src/${folder}/*.ts`, `src/${folder}/*.tsx`],
      rules: { 'no-restricted-imports': ['error', { patterns: [{ regex, message }] }] },
    };
  });
}
