/**
 * A mutating admission webhook on this machine, like those of GKE Autopilot, Kyverno or Istio
 * (https://kubernetes.io/docs/reference/access-authn-authz/extensible-admission-controllers/).
 */
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import type { KubeObject } from '@holdfast/kube';
import { makeCertificate } from '@holdfast/testing/certificates';
import type { Holdfast } from './holdfast.ts';

export interface AdmissionOptions {
  /** Also the name of the webhook's configuration. */
  readonly name: string;
  readonly namespace: string;
  /** `apiGroups`, `resources` and so on, as a webhook's rules have them. */
  readonly rules: readonly object[];
  /** What becomes of an object; called for each creation and each change. */
  readonly change: (object: KubeObject) => object | Promise<object>;
}

interface Review {
  readonly request: { readonly uid: string; readonly object: KubeObject };
}

/** From now on, until it is disposed, the API server stores what `change` makes of the objects of a namespace. */
export async function changeOnAdmission(
  { cluster, host }: Holdfast,
  { name, namespace, rules, change }: AdmissionOptions,
): Promise<AsyncDisposable> {
  const { certificate, key } = await makeCertificate(name, { names: `IP:${host}` });
  const server = createServer({ cert: certificate, key }, (request, response) => {
    void json(request).then(async (review) => {
      const { uid, object } = (review as Review).request;
      const patch = [{ op: 'replace', path: '', value: await change(object) }];
      const answer = { uid, allowed: true, patchType: 'JSONPatch', patch: base64(patch) };
      const about = { apiVersion: 'admission.k8s.io/v1', kind: 'AdmissionReview' };
      response
        .setHeader('content-type', 'application/json')
        .end(JSON.stringify({ ...about, response: answer }));
    });
  }).listen(0, host);
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const webhook = {
    name: `${name}.holdfast.test`,
    clientConfig: { url: `https://${host}:${port}/`, caBundle: Buffer.from(certificate).toString('base64') },
    rules,
    namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } },
    admissionReviewVersions: ['v1'],
    sideEffects: 'None',
    failurePolicy: 'Fail',
    reinvocationPolicy: 'IfNeeded',
  };
  const kind = 'MutatingWebhookConfiguration';
  const about = { apiVersion: 'admissionregistration.k8s.io/v1', kind, metadata: { name } };
  await cluster.kubectl(['apply', '-f', '-'], JSON.stringify({ ...about, webhooks: [webhook] }));
  return {
    [Symbol.asyncDispose]: async () => {
      await cluster.kubectl(['delete', kind, name]);
      server.close();
      server.closeAllConnections();
    },
  };
}

function base64(value: unknown): string {
  return Buffer.from(JSON.stringify(value)).toString('base64');
}
