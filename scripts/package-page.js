// Builds the dashboard's page into dist/, because a package has neither its sources nor the bundler.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

export async function writePage(root) {
  const { buildAssets } = await import(pathToFileURL(join(root, 'dist/dashboard/assets.js')).href);
  const assets = await buildAssets(join(root, 'src/dashboard/page'));
  writeFileSync(join(root, 'dist/dashboard/assets.json'), JSON.stringify(assets));
}
