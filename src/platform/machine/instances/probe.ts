/** An HTTP health probe. */
import { get } from 'node:http';
import type { Health } from '../../../app/model.ts';

/** The default probe timeout, in ms. */
const PROBE_TIMEOUT = 2_000;

/** Returns undefined for a 2xx response, and otherwise a description of the failure. */
export async function probe(
  address: { host: string; port: number },
  path: string,
  { timeout = PROBE_TIMEOUT, headers = {} }: Pick<Health, 'timeout' | 'headers'> = {},
): Promise<string | undefined> {
  return new Promise((resolve) => {
    const request = get({ ...address, path, headers, agent: false, timeout }, (response) => {
      response.resume();
      const status = response.statusCode ?? 0;
      resolve(status >= 200 && status < 300 ? undefined : `${path} answers ${status}`);
    });
    request.on('timeout', () =>
      request.destroy(new Error(`no answer within ${timeout / 1000} s (health.timeout)`)),
    );
    request.on('error', (error) => resolve(`${path}: ${error.message}`));
  });
}
