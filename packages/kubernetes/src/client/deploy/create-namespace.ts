import { alreadyExists } from '@holdfast/kube';
import type { Cluster } from '../connection.ts';

export async function createNamespace({ client, namespace }: Cluster): Promise<void> {
  try {
    await client.create({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } });
  } catch (error) {
    if (!alreadyExists(error)) throw error;
  }
}
