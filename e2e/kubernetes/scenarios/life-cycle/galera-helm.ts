/** A life on Galera that Helm releases. */
import { testLifeOnCluster } from '../../life-cycle/cluster-life.ts';

export function galeraHelm(): void {
  testLifeOnCluster(6);
}
