import { testLifeOnCluster } from './life-cycle/cluster-life.ts';

testLifeOnCluster(2);
