/** The `doctor` checks that warn when the loss of one node would take down more pods than necessary. */
import { RESOURCE_TYPES } from '../../../kube/kube-object.ts';
import { APP_LABEL } from '../../../platform/kubernetes/objects/names.ts';
import type { Node, Pod } from '../../../platform/kubernetes/observe/kinds.ts';
import { sharedNodes } from '../../../platform/kubernetes/observe/placement.ts';
import type { Finding } from '../../finding.ts';
import type { CheckInput } from './check.ts';

export async function checkPlacement({ client, namespace, app }: CheckInput): Promise<Finding | undefined> {
  const labelSelector = app === undefined ? APP_LABEL : `${APP_LABEL}=${app.name}`;
  const { items } = await client.list<Pod>(RESOURCE_TYPES.Pod, { namespace, labelSelector });
  const apps = Map.groupBy(items, ({ metadata }) => metadata.labels?.[APP_LABEL]);
  return finding('placement', [...apps.values()], client);
}

/** Without a controller, session replicas are not promoted when a node is lost. */
export async function checkControllerPlacement({ client }: CheckInput): Promise<Finding | undefined> {
  const labelSelector = 'app.kubernetes.io/name=holdfast,app.kubernetes.io/component=controller';
  const { items } = await client.list<Pod>(RESOURCE_TYPES.Pod, { labelSelector });
  // An administrator who has chosen nodes for the controllers may want them on the same one.
  const unpinned = items.filter(({ spec }) => !('nodeSelector' in spec || 'affinity' in spec));
  const installations = Map.groupBy(unpinned, ({ metadata }) => metadata.namespace);
  return finding('controller placement', [...installations.values()], client);
}

async function finding(
  check: string,
  groups: readonly (readonly Pod[])[],
  client: CheckInput['client'],
): Promise<Finding | undefined> {
  if (groups.length === 0) return undefined;
  const { items: nodes } = await client.list<Node>(RESOURCE_TYPES.Node);
  const warnings = groups.flatMap((pods) => sharedNodes(pods, nodes) ?? []);
  if (warnings.length > 0) return { check, ok: true, warning: true, found: warnings.join('\n') };
  return { check, ok: true, found: 'as spread as the nodes allow' };
}
