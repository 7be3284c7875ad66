/** What the keys of a service do to its pods, with small services that start in seconds. */
import { canary } from './scenarios/services/canary.ts';
import { framework } from './scenarios/services/framework.ts';
import { handoff } from './scenarios/services/handoff.ts';
import { hangs } from './scenarios/services/hangs.ts';
import { hostRoutes } from './scenarios/services/host-routes.ts';
import { jobs } from './scenarios/services/jobs.ts';
import { oneOffCommands } from './scenarios/services/one-off-commands.ts';
import { placement } from './scenarios/services/placement.ts';
import { problemDiagnosis } from './scenarios/services/problem-diagnosis.ts';
import { scalingByLoad } from './scenarios/services/scaling-by-load.ts';
import { serviceKeys } from './scenarios/services/service-keys.ts';
import { zones } from './scenarios/services/zones.ts';
import { journey } from './support/journey.ts';

journey(
  { nodes: 2 },
  {
    handoff,
    'scaling-by-load': scalingByLoad,
    canary,
    'host-routes': hostRoutes,
    'service-keys': serviceKeys,
    'problem-diagnosis': problemDiagnosis,
    hangs,
    jobs,
    framework,
    'one-off-commands': oneOffCommands,
  },
  { zones, placement },
);
