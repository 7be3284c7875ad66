/** How operations reach an application on this machine. Each function loads its code on demand, so that a command starts quickly. */
import type { PlatformAccess } from '@holdfast/client';

export const machineAccess: PlatformAccess = {
  connect: async (target) => (await import('./machine-client.ts')).connectMachine(target),
  diagnose: async (target) => (await import('./doctor.ts')).machineFindings(target),
  stop: async (target) => (await import('./stop.ts')).stopOnMachine(target),
  runOneOff: async (target, request) => (await import('./run-command.ts')).runOnMachine(target, request),
  runInVolume: async (target, request) => (await import('./volume.ts')).runInMachineVolume(target, request),
  rebuild: async (target, request) => (await import('./rebuild.ts')).machineRebuild(target, request),
  activity: async (target) => (await import('./activity.ts')).machineActivity(target),
  secrets: async (target) => (await import('./secrets.ts')).machineSecrets(target),
  siteDefinition: async (target) => (await machineAccess.ownFile(target)).app,
  async ownFile({ app, cwd }) {
    const { loadApp } = await import('../lazy/load-app.ts');
    return loadApp(app, cwd);
  },
};
