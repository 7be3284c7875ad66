/** The HAProxy rules that send a user to an owner in the table. HAProxy skips a rule whose server is down or missing. */
import { changesFile, mapFile, ownerExpression } from './router-maps.ts';

/** Routes the requests that match `condition` to the slot's owner, which the delta map has or else the base map. */
export function ownerLines(service: string, key: string, condition = 'TRUE'): string[] {
  const changed = ownerExpression(key, changesFile(service));
  return [
    `  use-server %[${changed}] if ${condition} { ${changed} -m found }`,
    baseOwnerLine(service, key, condition, 0),
  ];
}

const SPARE_SLOTS = 16;
/** The golden section of the slots, whose multiples are spread most evenly over them. */
const SLOT_STEP = 40_503;

/**
 * A new user whose owner is down tries the owners of other slots, the same ones on every router. That bridges the time until
 * the controller publishes a table without it.
 */
export function spareOwnerLines(service: string, key: string, condition: string): string[] {
  return Array.from({ length: SPARE_SLOTS }, (_, index) =>
    baseOwnerLine(service, key, condition, (index + 1) * SLOT_STEP),
  );
}

/** The base map may name a former owner of a slot that has moved, who must get no more users. */
function baseOwnerLine(service: string, key: string, condition: string, offset: number): string {
  const hasMoved = `{ ${ownerExpression(key, changesFile(service), offset)} -m found }`;
  return `  use-server %[${ownerExpression(key, mapFile(service), offset)}] if ${condition} !${hasMoved}`;
}
