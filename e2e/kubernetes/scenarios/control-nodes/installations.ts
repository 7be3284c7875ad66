/** What the scenarios of this journey share. */
import { Shared, sharedHoldfast } from '../../support/journey.ts';
import { NodeLoss } from '../../support/node-loss.ts';

export const example = new Shared(async (resources) =>
  resources.use(await NodeLoss.start({ hasControlNodes: true }, await sharedHoldfast.get())),
);

/** Returns the example once the loss of any node would be its only fault. */
export async function healthyExample(): Promise<NodeLoss> {
  const loss = await example.get();
  await loss.untilWhole();
  return loss;
}
