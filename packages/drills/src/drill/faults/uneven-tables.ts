/**
 * Checks the promise of `steady` owner tables: at rest, the slot counts of two instances differ by one at most. Pure.
 */
import type { Status } from '@holdfast/engine/status';
import { SLOTS } from '@holdfast/sessions/protocol';
import type { App } from '@holdfast/spec';

/**
 * @param status a status in which everything is ready
 * @returns a sentence for each uneven table
 */
export function unevenTables(app: Pick<App, 'services'>, { services }: Pick<Status, 'services'>): string[] {
  return services.flatMap(({ name, instances }) => {
    const isSteady = app.services.some((one) => one.name === name && one.stateful?.table === 'steady');
    // An instance that is warming up is meant to have fewer slots.
    if (!isSteady || instances.some(({ warm }) => warm !== undefined)) return [];
    const slots = instances.flatMap(({ state, share }) =>
      state === 'ready' && share !== undefined ? [Math.round(share * SLOTS)] : [],
    );
    const least = Math.min(...slots);
    const most = Math.max(...slots);
    return most - least > 1
      ? [`the owner table of ${name} is uneven: its ${slots.length} instances have ${least} to ${most} slots`]
      : [];
  });
}
