/** The process in a volume agent's pod. */
import { once } from 'node:events';
import { LocalVolume } from '../../../backup/src/volumes/files/local-volume.ts';
import { volumeServer } from '../../../backup/src/volumes/files/volume-api.ts';
import { OperationError } from '../../../base/src/errors.ts';
import { serveLive } from '../../../base/src/liveness/live-server.ts';
import { groupCertificate } from '../../../mariadb-ha/src/agent/account-files.ts';
import { LIVE_PORT } from '../../../kubernetes/src/platform/objects/own-probes.ts';
import { AGENT_MOUNTS, AGENT_PORT } from '../../../kubernetes/src/platform/volumes/agent-protocol.ts';
import type { DaemonContext } from '../../../base/src/daemon-context.ts';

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
