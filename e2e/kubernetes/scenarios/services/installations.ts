/** What the scenarios of services share. Their Apps differ in the keys that they test, and start in seconds. */
import { buildImages } from '../../support/cluster.ts';
import { Shared, sharedHoldfast } from '../../support/journey.ts';

/** Holdfast with a third node. */
export const threeNodes = new Shared(async (resources) => {
  const holdfast = await sharedHoldfast.get();
  await holdfast.cluster.addNode(3);
  resources.defer(() => holdfast.cluster.removeNode(3));
  const images = await buildImages();
  await holdfast.cluster.load([images.holdfast, images.notes]);
  return holdfast;
});
