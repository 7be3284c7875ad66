/** How the kubelet checks and stops a service's container. Pure. */
import type { Container, LifecycleHandler, Probe } from 'kubernetes-types/core/v1.js';
import { KILL_MARGIN_MS } from '@holdfast/engine/watchers';
import type { Service } from '@holdfast/spec';
import { httpProbe, seconds } from './container-settings.ts';
import { RELEASE_TIMEOUT_MS } from './drain-settings.ts';
import { effectiveDrainTime } from './drain-time.ts';
import { PORTS } from './names.ts';
import { escaped } from './service-environment.ts';

/** The time for every router to learn that a pod is terminating, in seconds. */
const ENDPOINT_PROPAGATION_SECONDS = 5;
const GRACE_MARGIN_SECONDS = seconds(KILL_MARGIN_MS);
/** The default probe timeout once an instance has started, in seconds. */
const PROBE_TIMEOUT_SECONDS = 5;
/** Each run of a command starts processes in the container, so it is repeated less often than a request. */
const COMMAND_PERIOD_SECONDS = 5;

function propagationSeconds({ isWorker, ports }: Service): number {
  return isWorker && ports === undefined ? 0 : ENDPOINT_PROPAGATION_SECONDS;
}

export function gracePeriodSeconds(service: Service): number {
  const { stateful, stop } = service;
  const leave =
    stateful === undefined
      ? propagationSeconds(service)
      : seconds(effectiveDrainTime(service) + RELEASE_TIMEOUT_MS);
  return leave + seconds(stop) + GRACE_MARGIN_SECONDS;
}

/**
 * As on a machine, two failed probes make an instance unready, and three failed liveness probes mean that it hangs. The
 * timeout is 2 s during startup and 5 s afterwards: on a busy node all instances are slow, and killing a slow one would
 * lose its sessions. An instance that hangs or never starts has no users to drain, so it gets a short grace period.
 */
export function probes(
  service: Service,
): Pick<Container, 'startupProbe' | 'readinessProbe' | 'livenessProbe'> {
  const { live, start, timeout, headers, check, portName = 'http' } = service.health;
  const ready = readinessCheck(service);
  if (ready === undefined) return {};
  const [atFirst, later] =
    timeout === undefined ? [2, PROBE_TIMEOUT_SECONDS] : [seconds(timeout), seconds(timeout)];
  const probe = (action: Probe, periodSeconds: number, failureThreshold: number): Probe => ({
    ...action,
    periodSeconds,
    failureThreshold,
  });
  const atOnce = { terminationGracePeriodSeconds: seconds(service.stop) + GRACE_MARGIN_SECONDS };
  return {
    startupProbe: { ...probe(ready, 1, seconds(start)), timeoutSeconds: atFirst, ...atOnce },
    readinessProbe: {
      ...probe(ready, check?.kind === 'command' ? COMMAND_PERIOD_SECONDS : 1, 2),
      timeoutSeconds: later,
    },
    ...(live === undefined
      ? {}
      : {
          livenessProbe: {
            ...probe(httpProbe(live, portName, headers), 5, 3),
            timeoutSeconds: later,
            ...atOnce,
          },
        }),
  };
}

function readinessCheck({
  health: { check, ready, headers, portName },
  isWorker,
  isTcp,
}: Service): Probe | undefined {
  if (check?.kind === 'command') return { exec: { command: ['/bin/sh', '-c', escaped(check.command)] } };
  if (check?.kind === 'tcp') return { tcpSocket: { port: portName ?? (isTcp ? 'tcp' : 'http') } };
  return isWorker ? undefined : httpProbe(ready, portName ?? 'http', headers);
}

/**
 * Returns the preStop hook, which the kubelet waits for before it sends the image's stop signal. Kubernetes' own `stopSignal` is
 * behind a feature gate, so the hook sends another signal itself.
 */
export function preStopHook(service: Service): LifecycleHandler | undefined {
  const { stateful, stopSignal, stop } = service;
  if (stateful !== undefined) return { httpGet: { path: '/drain', port: PORTS.drain, scheme: 'HTTP' } };
  const wait = propagationSeconds(service);
  if (stopSignal === undefined) return wait === 0 ? undefined : { sleep: { seconds: wait } };
  const script = `sleep ${wait}; kill -s ${stopSignal.slice('SIG'.length)} 1; sleep ${seconds(stop)}`;
  return { exec: { command: ['/bin/sh', '-c', script] } };
}
