import { inUrl } from '../../base/host-and-port.ts';
import type { App } from '../../app/model.ts';

/** Returns the URL at which services on this machine reach each other. It is HTTP even when users get HTTPS. */
export function callsUrl({ router }: App, port: number): string {
  const { host } = router;
  return `http://${host === '0.0.0.0' ? '127.0.0.1' : host === '::' ? '[::1]' : inUrl(host)}:${port}`;
}
