import { clusterAccess } from '../../kubernetes/src/client/platform-access.ts';
import { machineAccess } from '../../machine/src/client/platform-access.ts';
import type { Platforms } from '../../client/src/platform-access.ts';

export const PLATFORMS: Platforms = { machine: machineAccess, cluster: clusterAccess };
