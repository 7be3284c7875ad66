/** A life on Galera that `holdfast deploy` builds and releases. */
import { testLifeOnCluster } from '../../life-cycle/cluster-life.ts';

export function galeraDeploy(): void {
  testLifeOnCluster(1);
}
