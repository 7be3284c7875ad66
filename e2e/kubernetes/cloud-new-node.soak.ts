import { testLifeOnCluster } from './life-cycle/cluster-life.ts';

testLifeOnCluster(3, ['release that waits for a node', 'lost node under the archive', 'full disk']);
