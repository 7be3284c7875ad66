/** Holdfast's controller as a process of this machine, against an API server without nodes. */
import assert from 'node:assert/strict';
import {
  connectTo,
  CONTROLLER_NAMESPACE,
  type Holdfast,
} from '../../../../../e2e/kubernetes/support/holdfast.ts';
import { READY_WITHIN, type TestApp } from '../../../../../e2e/kubernetes/support/test-app.ts';
import { startDaemon } from '@holdfast/testing/daemon';
import { program } from '@holdfast/testing/programs';
import { startApiServer } from './api-server.ts';
import { untilEstablished } from '../../../../../test/cluster/established.ts';

export interface LocalHoldfast extends Holdfast {
  /** Kills the controller, and starts another one, which has nothing in memory. */
  replaceController(): Promise<void>;
}

/** Installs the chart for its CRD and its roles, and runs the controller under the chart's service account. */
export async function startController(resources: AsyncDisposableStack): Promise<LocalHoldfast> {
  const server = resources.use(await startApiServer(['namespace-controller']));
  const holdfast = resources.use(await connectTo(server));
  const where = [`--namespace=${CONTROLLER_NAMESPACE}`, '--create-namespace'];
  const { code, output } = await holdfast.helm('helm4', ['install', 'holdfast', 'charts/holdfast', ...where]);
  assert.equal(code, 0, output);
  await untilEstablished(server);
  const env = {
    KUBECONFIG: await server.kubeconfigOf(CONTROLLER_NAMESPACE, 'holdfast'),
    HOLDFAST_IMAGE: 'localhost/holdfast:test',
    HOLDFAST_DATABASE_IMAGE: 'localhost/holdfast-database:test',
    HOLDFAST_HEALTH_PORT: '0',
  };
  const start = (): AsyncDisposable =>
    startDaemon(process.execPath, [program, 'controller', '--cluster'], env);
  let controller = start();
  resources.defer(() => controller[Symbol.asyncDispose]());
  return {
    ...holdfast,
    async replaceController() {
      await controller[Symbol.asyncDispose]();
      // It is certainly dead, so its successor need not wait for the lease to expire.
      await server.kubectl(['delete', 'lease/holdfast-controller', `--namespace=${CONTROLLER_NAMESPACE}`]);
      controller = start();
    },
  };
}

/** Waits until the controller has written the App's objects, after which only pods are missing. */
export function untilWritten(app: TestApp): Promise<void> {
  return app.until('it waits only for pods', READY_WITHIN, async () => {
    const { message } = (await app.condition('Ready')) ?? {};
    return message !== undefined && !message.includes('objects');
  });
}
