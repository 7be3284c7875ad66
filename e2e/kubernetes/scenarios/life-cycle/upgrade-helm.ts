/** A life that begins with the previous release of Holdfast and Helm. The upgrade restarts no service's pod. */
import { testLifeOnCluster } from '../../life-cycle/cluster-life.ts';

export function upgradeHelm(): void {
  testLifeOnCluster(5);
}
