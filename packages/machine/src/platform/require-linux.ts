import { UserError } from '@holdfast/base';

/**
 * An application on a machine needs Linux's /proc, flock(1) and abstract sockets. The commands for a cluster need none of them.
 * @throws UserError on any other system
 */
export function requireLinux(): void {
  if (process.platform === 'linux') return;
  throw new UserError(
    'an application runs on this machine only under Linux, so use a cluster: holdfast deploy --context NAME, and the same flag for the other commands',
  );
}
