import type { ControllerState } from '@holdfast/engine/platform';
import type { App } from '@holdfast/spec';

/**
 * Returns the manual instance counts that still apply. An override lasts until the file changes that service's bounds.
 */
export function keptScale(
  active: App | undefined,
  scale: ControllerState['scale'],
  app: App,
): ControllerState['scale'] {
  const before = new Map(active?.services.map(({ name, instances }) => [name, instances]));
  const after = new Map(app.services.map(({ name, instances }) => [name, instances]));
  const kept = Object.entries(scale).filter(([name, count]) => {
    const was = before.get(name);
    const now = after.get(name);
    return now !== undefined && now.min === was?.min && now.max === was.max && count <= now.max;
  });
  return Object.fromEntries(kept);
}
