/** An API server without Holdfast: only the definition of App, and a namespace with the strictest rules for pods. */
import { KubeClient, objectPath, typeOf, type KubeObject } from '@holdfast/kube';
import { kubeconfigConnection } from '@holdfast/kube/config';
import { appCustomResourceDefinition } from '../../../src/platform/crd/app-definition.ts';
import { startApiServer } from './api-server.ts';
import { untilEstablished } from '../../../../../test/cluster/established.ts';

export interface EmptyCluster extends AsyncDisposable {
  readonly kubeconfig: string;
  kubectl(args: readonly string[], input?: string): Promise<string>;
  /** Like a user's `kubectl apply`, which refuses unknown fields. */
  apply(object: object, ...args: readonly string[]): Promise<string>;
  /** What the API server would say to the same, without a process for each question; undefined when it takes the object. */
  refusal(object: KubeObject): Promise<string | undefined>;
}

const STRICTLY = 'fieldManager=kubectl&force=true&fieldValidation=Strict&dryRun=All';

export async function emptyCluster(): Promise<EmptyCluster> {
  const started = await startApiServer();
  const apply = (object: object, ...args: readonly string[]): Promise<string> =>
    started.kubectl(['apply', '--server-side', '-f', '-', ...args], JSON.stringify(object));
  await apply(appCustomResourceDefinition());
  await untilEstablished(started);
  await apply({
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name: 'strict', labels: { 'pod-security.kubernetes.io/enforce': 'restricted' } },
  });
  // A pod is refused without its account, which the controller manager would create.
  await started.kubectl(['create', 'serviceaccount', 'default', '--namespace=strict']);
  const connection = await kubeconfigConnection({ env: { KUBECONFIG: started.kubeconfig } });
  const client = new KubeClient(connection, { userAgent: 'holdfast-tests', manager: 'kubectl' });
  return {
    kubeconfig: started.kubeconfig,
    refusal: async (object) => {
      const path = `${objectPath(typeOf(object), object.metadata)}?${STRICTLY}`;
      const headers = { 'content-type': 'application/apply-patch+yaml' };
      const { status, body } = await client.raw('PATCH', path, { headers, body: JSON.stringify(object) });
      return status < 300 ? undefined : (JSON.parse(body.toString()) as { message: string }).message;
    },
    kubectl: (args, input) => started.kubectl(args, input),
    apply,
    [Symbol.asyncDispose]: async () => {
      client.close();
      await started.end();
    },
  };
}
