/** A life that waits for a new node, and fills its disk. */
import { testLifeOnCluster } from '../../life-cycle/cluster-life.ts';

export function lifeNewNode(): void {
  testLifeOnCluster(3, ['release that waits for a node', 'lost node under the archive', 'full disk']);
}
