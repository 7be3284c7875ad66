/** Writes Kubernetes Events about an App. They are only for `kubectl describe`; nothing depends on them. */
import { randomBytes } from 'node:crypto';
import { withoutQuotes } from '@holdfast/base/text';
import type { KubeClient } from '@holdfast/kube';
import type { Manifest } from '../objects/manifest.ts';
import type { AppObject } from '../observe/kinds.ts';

export interface AppEvent {
  /** One word in UpperCamelCase. */
  readonly reason: string;
  readonly action: string;
  readonly note: string;
  readonly type: 'Normal' | 'Warning';
}

/** The longest note that the API server accepts, in bytes. */
const LONGEST = 1_000;

/** Truncates at a character boundary. */
function shortened(note: string): string {
  const bytes = Buffer.from(note);
  if (bytes.length <= LONGEST) return note;
  return new TextDecoder().decode(bytes.subarray(0, LONGEST), { stream: true });
}

/**
 * @param controller the name of the reporting process
 * @throws when the Event cannot be written
 */
export async function writeEvent(
  client: KubeClient,
  { apiVersion, kind, metadata }: AppObject,
  { reason, action, note, type }: AppEvent,
  controller: string,
): Promise<void> {
  const { name, namespace = '', uid = '' } = metadata;
  const event: Manifest = {
    apiVersion: 'events.k8s.io/v1',
    kind: 'Event',
    metadata: { name: `${name}.${randomBytes(8).toString('hex')}`, namespace },
    eventTime: new Date().toISOString().replace('Z', '000Z'),
    reportingController: 'holdfast.dev/controller',
    reportingInstance: controller,
    regarding: { apiVersion, kind, name, namespace, uid },
    reason,
    action,
    note: shortened(withoutQuotes(note)),
    type,
  };
  await client.create(event);
}
