/** Validates a configuration file with HAProxy itself before it is used. */
import { execFile } from 'node:child_process';
import { dirname } from 'node:path';
import { errorCode, OperationError, UserError } from '@holdfast/base';
import { killWhenStuck } from '@holdfast/base/liveness';
import { LOCAL_PEER } from './config/haproxy-config.ts';

/** A check only parses the file and its maps, which takes a fraction of a second. */
const CHECK_TIMEOUT_MS = 10_000;

/**
 * Checks the file from its own folder, where its maps are. `binary` is HAProxy's path or name, and `self` is the
 * router's peer name.
 * @throws UserError when HAProxy is not installed or lacks Lua
 * @throws OperationError with HAProxy's message when the file is invalid
 */
export async function checkConfig(
  file: string,
  binary: string,
  signal?: AbortSignal,
  self: string = LOCAL_PEER,
): Promise<void> {
  const options = {
    cwd: dirname(file),
    killSignal: 'SIGKILL',
    ...(signal === undefined ? {} : { signal }),
  } as const;
  const { error, output } = await new Promise<{ error: Error | null; output: string }>((resolve) => {
    const child = execFile(binary, ['-c', '-f', file, '-L', self], options, (error, _stdout, stderr) =>
      resolve({ error, output: stderr }),
    );
    killWhenStuck(child, CHECK_TIMEOUT_MS);
  });
  if (error === null) return;
  signal?.throwIfAborted();
  if (errorCode(error) === 'ENOENT') {
    throw new UserError(`HAProxy is missing (${binary}): install it, for example "apt-get install haproxy"`);
  }
  if (/unknown keyword 'lua-load'/.test(output)) {
    throw new UserError(
      `This HAProxy (${binary}) is built without Lua, which services with sessions need: install one with "USE_LUA=1" in "haproxy -vv", such as the package of Debian or Ubuntu`,
    );
  }
  throw new OperationError(`HAProxy does not accept ${file}:\n${complaints(output) || error.message}`, {
    cause: error,
  });
}

/** Returns HAProxy's alerts and warnings, without process ids and notices. */
function complaints(output: string): string {
  return [...output.matchAll(/^\[(?:ALERT|WARNING)\]\s*\(\d+\) : (.*)$/gm)]
    .map((match) => match[1])
    .join('\n');
}
