/** The process in a volume agent's pod. */
import { once } from 'node:events';
import { LocalVolume, volumeServer } from '@holdfast/backup/volumes';
import { OperationError, type DaemonContext } from '@holdfast/base';
import { serveLive } from '@holdfast/base/liveness';
import { groupCertificate } from '@holdfast/mariadb-ha/accounts';
import { LIVE_PORT } from '../platform/objects/own-probes.ts';
import { AGENT_MOUNTS, AGENT_PORT } from '../platform/volumes/agent-protocol.ts';

/** Runs until it is signalled. */
export async function volumeAgent({ interrupted }: DaemonContext): Promise<number> {
  const certificate = await groupCertificate(AGENT_MOUNTS.certificate);
  if (certificate === undefined) throw new OperationError("the agents' certificate is missing");
  await using files = new LocalVolume(AGENT_MOUNTS.volume);
  const server = volumeServer(files, certificate);
  // The probe reads no file, because a restart does not help a volume that is slow.
  using _ = await serveLive(LIVE_PORT, () => undefined);
  await once(server.listen(AGENT_PORT), 'listening');
  if (!interrupted.aborted) await once(interrupted, 'abort');
  server.close().closeAllConnections();
  return 0;
}
