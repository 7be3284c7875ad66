import { clusterAccess } from '../client/kubernetes/platform-access.ts';
import { machineAccess } from '../client/machine/platform-access.ts';
import type { Platforms } from '../client/platform-access.ts';

export const PLATFORMS: Platforms = { machine: machineAccess, cluster: clusterAccess };
