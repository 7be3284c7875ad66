/** What `volume import` and `export` must do on both platforms. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import type { AppFolder, Result } from '@holdfast/machine/testing/app-folder';

const FILES = `mkdir -p 'files/a b/empty' other; cd files; head -c 3000000 /dev/urandom > 'a b/photo'; echo 1 > .htaccess; echo 2 > ./-rf
echo 3 > "$(printf 'K\\366ln $(x)\\n*')"; chmod 750 ./-rf; touch -d 2020-01-01 .htaccess; ln -s /nowhere link; echo 4 > ../other/new`;
const LISTING = String.raw`find . -mindepth 1 \( -type f -printf '%m %Ts ' -exec sha256sum {} \; -o -printf '%y %p %l\n' \) | sort`;

/** The application must have the empty volumes `uploads` and, for each instance, `own`. */
export async function checkTransfers(
  { path }: AppFolder,
  run: (...args: string[]) => Promise<Result>,
): Promise<void> {
  const shell = (script: string): string =>
    execFileSync('sh', ['-ec', script], { cwd: path, encoding: 'latin1' });
  const exits = async (expected: number, line: string): Promise<string> => {
    const { code, stderr } = await run('volume', ...line.split(' '));
    assert.equal(code, expected, `${line}: ${stderr}`);
    return stderr;
  };
  shell(FILES);
  await exits(0, 'import uploads files');
  assert.match(await exits(2, 'import uploads files'), /already has files/);
  await exits(0, 'import uploads other --path more/here');
  await exits(0, 'export uploads ../copy');
  shell('mkdir files/more; cp -a other files/more/here');
  assert.equal(shell(`cd ../copy; ${LISTING}`), shell(`cd files; ${LISTING}`));

  await exits(0, 'import own files --instance 1');
  await exits(0, 'import own other --instance 1 --replace');
  await exits(0, 'export own ../replaced --instance 1');
  assert.equal(shell('ls -A ../replaced'), 'new\n');
}
