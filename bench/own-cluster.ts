/** The names and networks of the benchmarks' cluster, which differ from the test cluster's. */
const NAME = 'hfbench';

export const OWN_CLUSTER = {
  HOLDFAST_CLUSTER_NAME: NAME,
  HOLDFAST_CLUSTER_RUN: `/run/holdfast-${NAME}`,
  HOLDFAST_CLUSTER_NET: '10.91.0',
  HOLDFAST_CLUSTER_PODS: '10.229',
  HOLDFAST_CLUSTER_SERVICES: '10.112',
};
