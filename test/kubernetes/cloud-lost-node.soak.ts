import { testLifeOnCluster } from '../life-cycle/cluster-life.ts';

testLifeOnCluster(4, ['lost node under the database', 'lost node under the volume', 'restore to a time']);
