/** A life that begins with the previous release of Holdfast and `holdfast deploy`. The upgrade restarts no service's pod. */
import { testLifeOnCluster } from '../../life-cycle/cluster-life.ts';

export function upgradeDeploy(): void {
  testLifeOnCluster(2);
}
