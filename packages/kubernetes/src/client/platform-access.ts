/** How operations reach an application on a cluster. Each function loads its code on demand, so that a command starts quickly. */
import type { PlatformAccess } from '@holdfast/client';

export const clusterAccess: PlatformAccess = {
  connect: async (target) => (await import('./kubernetes-client.ts')).connectKubernetes(target),
  diagnose: async (target) => (await import('./doctor/doctor.ts')).clusterFindings(target),
  stop: async (target) => (await import('./stop.ts')).stopOnCluster(target),
  runOneOff: async (target, request) => (await import('./run-command.ts')).runOnCluster(target, request),
  runInVolume: async (target, request) =>
    (await import('./run-command.ts')).runInClusterVolume(target, request),
  rebuild: async (target, request, progress) =>
    (await import('./restore/rebuild.ts')).clusterRebuild(target, request, progress),
  activity: async (target) => (await import('./activity.ts')).clusterActivity(target),
  async secrets(target) {
    const { connectCluster } = await import('./connection.ts');
    const { clusterSecrets } = await import('./secrets.ts');
    return clusterSecrets(await connectCluster(target));
  },
  siteDefinition: async (target) => (await import('./restore/rebuild.ts')).appToDeploy(target),
  ownFile: async (target) => (await import('./deploy/cluster-file.ts')).loadClusterFile(target),
};
