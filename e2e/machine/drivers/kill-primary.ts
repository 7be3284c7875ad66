import { readFile } from 'node:fs/promises';
import { query } from '../operations/database.ts';
import type { AppFolder } from '@holdfast/machine/testing/app-folder';
import { adminUrls } from '@holdfast/machine/testing/database-sql';

export async function killPrimary(app: AppFolder): Promise<void> {
  const [url = ''] = await adminUrls(app);
  const [{ file } = {}] = await query(url, 'SELECT @@pid_file AS file');
  process.kill(Number(await readFile(String(file), 'utf8')), 'SIGKILL');
}
