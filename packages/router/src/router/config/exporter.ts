/** HAProxy's own Prometheus exporter. It listens only on a Unix socket, so no request from outside can reach it. Pure. */
import { dirname, join } from 'node:path';
import { quoted } from '@holdfast/base/haproxy';

export const EXPORTER_FRONTEND = 'holdfast_metrics';

/** Servers are left out, because HAProxy has about 60 series for each, and their names change with every release. */
export const EXPORTER_PATH = '/metrics?scope=global&scope=frontend&scope=backend&scope=sticktable';

/** @param folder the folder of the router's other sockets */
export function exporterSocket(folder: string): string {
  return join(folder, 'exporter.sock');
}

/** An HAProxy that was built without the exporter skips the section, and still routes. */
export function exporterSection(runtimeSocket: string): string[] {
  return [
    '.if feature(PROMEX)',
    `frontend ${EXPORTER_FRONTEND}`,
    `  bind ${quoted(`unix@${exporterSocket(dirname(runtimeSocket))}`)}`,
    '  no log',
    '  http-request use-service prometheus-exporter',
    '.endif',
    '',
  ];
}
