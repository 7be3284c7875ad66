import type { Platforms } from '@holdfast/client';
import { clusterAccess } from '@holdfast/kubernetes';
import { machineAccess } from '@holdfast/machine';

export const PLATFORMS: Platforms = { machine: machineAccess, cluster: clusterAccess };
