/**
 * A migrator process for kill tests. It prints one line per event and reads its URL from DATABASE_URL. Its arguments
 * are the migrations folder, the folder for shadows, and optionally the dry-run cache.
 */

import { isPermanentFailure } from '../src/migration-failure.ts';
import { runMigrations } from '../src/run/run.ts';
import { readMigrations } from '../src/files/source.ts';

const [folder = '', temporary = '', cache = ''] = process.argv.slice(2);
await runMigrations({
  url: process.env['DATABASE_URL'] ?? '',
  set: await readMigrations(folder),
  signal: new AbortController().signal,
  ...(temporary === ''
    ? {}
    : {
        shadow: {
          temporary,
          searchPath: process.env['PATH'] ?? '',
          ...(cache === '' ? {} : { cache }),
        },
      }),
  progress: (event) => {
    process.stdout.write(`${JSON.stringify(event)}\n`);
  },
}).catch((error: unknown) => {
  if (isPermanentFailure(error)) process.stderr.write('a person is needed\n');
  throw error;
});
