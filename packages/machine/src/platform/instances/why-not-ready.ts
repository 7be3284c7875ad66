/** Explains why an instance did not become ready, and points to the setting to change. Pure. */

/**
 * @param problem the result of its last readiness probe
 * @param heard the addresses that its processes listen on, such as `127.0.0.1:3000`
 * @param variable the one that has the probed port
 */
export function whyNotReady(
  { host, port }: { readonly host: string; readonly port: number },
  problem: string | undefined,
  heard: readonly string[],
  variable = 'PORT',
): string {
  const own = `${host}:${port}`;
  const others = heard.filter((address) => address !== own);
  const listens = [own, `*:${port}`].some((address) => heard.includes(address));
  if (listens)
    return `${problem ?? 'no answer'}, probed on ${own} (health.ready sets the path, health.headers the request headers)`;
  const instead = others.length === 0 ? '' : `; it listens on ${others.join(', ')}`;
  return `nothing listens on ${own}, the address that it gets in HOST and ${variable}${instead}`;
}
