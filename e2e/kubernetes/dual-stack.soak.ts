/** A cluster whose Services have IPv6 addresses by default, and which lacks a metrics server and a default storage class. */
import { addressFamily } from './scenarios/dual-stack/address-family.ts';
import { externalDatabase } from './scenarios/dual-stack/external-database.ts';
import { missingPrerequisites } from './scenarios/dual-stack/missing-prerequisites.ts';
import { journey } from './support/journey.ts';

journey(
  {
    nodes: 2,
    env: { HOLDFAST_CLUSTER_IPV6: '1', HOLDFAST_CLUSTER_METRICS: '0', HOLDFAST_CLUSTER_DEFAULT_CLASS: '0' },
  },
  {
    'address-family': addressFamily,
    'missing-prerequisites': missingPrerequisites,
    'external-database': externalDatabase,
  },
);
