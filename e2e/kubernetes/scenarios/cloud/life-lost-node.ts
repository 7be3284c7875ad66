/** A life that loses the nodes under its disks. */
import { testLifeOnCluster } from '../../life-cycle/cluster-life.ts';

export function lifeLostNode(): void {
  // The new servers of the topology change need a zone that has no node yet.
  testLifeOnCluster(4, [
    'lost node under the database',
    'lost node under the volume',
    'restore to a time',
    'topology change',
  ]);
}
