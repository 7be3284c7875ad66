import { testLifeOnCluster } from './life-cycle/cluster-life.ts';

testLifeOnCluster(5);
testLifeOnCluster(6);
