import { testLivesOnCluster } from '../life-cycle/cluster-life.ts';

testLivesOnCluster('upgrade');
