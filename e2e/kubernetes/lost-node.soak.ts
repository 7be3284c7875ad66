/** The example on three nodes that are lost, overloaded and drained, with Kubernetes' stock timing. */
import { drains } from './scenarios/lost-node/drains.ts';
import { falseAlarms } from './scenarios/lost-node/false-alarms.ts';
import { locks } from './scenarios/lost-node/locks.ts';
import { outages } from './scenarios/lost-node/outages.ts';
import { withoutHandoff } from './scenarios/lost-node/without-handoff.ts';
import { journey } from './support/journey.ts';
import { nodeLossProfile } from './support/node-loss.ts';

journey(nodeLossProfile(), {
  locks,
  outages,
  'false-alarms': falseAlarms,
  drains,
  'without-handoff': withoutHandoff,
});
