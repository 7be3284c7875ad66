/** The kubelet's probes of Holdfast's own containers. Pure. */
import type { Probe } from 'kubernetes-types/core/v1.js';
import { LIVE_PATH } from '@holdfast/base/liveness';
import { httpProbe } from './container-settings.ts';

/** Where the backup process and a volume agent serve their probe. */
export const LIVE_PORT = 8083;

/**
 * The kubelet cannot ask the kernel whether a process is only slow, so it waits long instead: any response within 15 s counts, and a
 * container is restarted after a minute without one. The path must not depend on another process, such as the database.
 */
export function ownLiveness(port: string | number, path: string = LIVE_PATH): Probe {
  return {
    ...httpProbe(path, port),
    initialDelaySeconds: 10,
    periodSeconds: 10,
    timeoutSeconds: 15,
    failureThreshold: 4,
    // A process that hangs ignores SIGTERM, and its pod's grace period may be as long as a drain.
    terminationGracePeriodSeconds: 5,
  };
}

/** Takes a pod out of service well before its sidecar is restarted. That can be undone, so it is quicker. */
export function sidecarReadiness(port: number): Probe {
  return { ...httpProbe(LIVE_PATH, port), periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 2 };
}
