/** The example on three nodes that also run the control plane, and a fourth with only a service, with Kubernetes' stock timing. */
import { falseAlarms } from './scenarios/control-nodes/false-alarms.ts';
import { outages } from './scenarios/control-nodes/outages.ts';
import { release } from './scenarios/control-nodes/release.ts';
import { slowApiServer } from './scenarios/control-nodes/slow-api-server.ts';
import { journey } from './support/journey.ts';
import { nodeLossProfile } from './support/node-loss.ts';

journey(nodeLossProfile({ hasControlNodes: true }), {
  'false-alarms': falseAlarms,
  outages,
  'slow-api-server': slowApiServer,
  release,
});
