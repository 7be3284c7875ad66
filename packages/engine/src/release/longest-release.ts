/** How long a release may take while every instance stays within the limits of the file. Pure. */
import { hasOwnVolumes, migratedDatabases, type App, type Service } from '@holdfast/spec';
import { ALL_USERS } from '../scaling/canary/canary.ts';
import { stepLength } from '../scaling/canary/verdict.ts';

/** A release replaces a quarter of the instances at a time. Rounding, and one instance that starts first, add waves. */
const MOST_WAVES = 8;

/** In ms. It leaves out what the file sets no limit for: SQL migrations, images, nodes, and a canary that waits for a person. */
export function longestRelease(app: Pick<App, 'name' | 'services' | 'database' | 'migrations'>): number {
  const { services } = app;
  const commands = migratedDatabases(app).reduce((sum, { migrations }) => sum + (migrations.timeout ?? 0), 0);
  const times = new Map<string, number>();
  const timeOf = (service: Service): number =>
    times.getOrInsertComputed(service.name, () => {
      const awaited = services.filter(({ name }) => service.dependsOn?.includes(name) === true);
      return Math.max(0, ...awaited.map(timeOf)) + ownTime(service);
    });
  return commands + Math.max(0, ...services.map(timeOf));
}

function ownTime(service: Service): number {
  const { health, instances, stateful, stop, rollout } = service;
  const drain = (stateful?.drain ?? 0) + stop;
  // Each such instance must have exited before its successor starts.
  if (hasOwnVolumes(service)) return instances.max * (drain + health.start);
  const starts = Math.min(instances.max, MOST_WAVES) * health.start;
  if (rollout === undefined) return starts + drain;
  const steps = [...rollout.steps, ALL_USERS].map((share) => stepLength(share, rollout.hold));
  // On a cluster the new version starts twice: as the canary, and then in place of the old one.
  return 2 * starts + steps.reduce((sum, ms) => sum + ms, 0) + drain;
}
