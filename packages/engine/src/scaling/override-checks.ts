/** Validates the arguments of `scale` and `restart`. Pure. */
import { UserError } from '@holdfast/base';
import type { App, Service } from '@holdfast/spec';

/** @throws UserError when there is no service with this name */
export function requireService({ services }: App, name: string): Service {
  const found = services.find((service) => service.name === name);
  if (found !== undefined) return found;
  throw new UserError(`there is no service "${name}"; there are ${services.map((s) => s.name).join(', ')}`);
}

/**
 * @returns the service's bounds
 * @throws UserError when the count is outside them
 */
export function requireWithinBounds(app: App, name: string, count: number): { min: number; max: number } {
  const { min, max } = requireService(app, name).instances;
  if (count >= min && count <= max) return { min, max };
  throw new UserError(
    `${name} can have ${min} to ${max} instances; change "instances" in the file for ${count}`,
  );
}
