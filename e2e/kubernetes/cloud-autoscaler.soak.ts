import { testLifeOnCluster } from './life-cycle/cluster-life.ts';

testLifeOnCluster(0, ['consolidation', 'replaced routers', 'rollback']);
