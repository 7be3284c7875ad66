/** The example application under load, and the ways to install and release it. */
import { admission } from './scenarios/example/admission.ts';
import { commands } from './scenarios/example/commands.ts';
import { continuity } from './scenarios/example/continuity.ts';
import { controller } from './scenarios/example/controller.ts';
import { exportedChart } from './scenarios/example/exported-chart.ts';
import { helm } from './scenarios/example/helm.ts';
import { killedDrills } from './scenarios/example/killed-drills.ts';
import { migrations } from './scenarios/example/migrations.ts';
import { permissions } from './scenarios/example/permissions.ts';
import { pods } from './scenarios/example/pods.ts';
import { registry } from './scenarios/example/registry.ts';
import { journey } from './support/journey.ts';

journey(
  { nodes: 2 },
  // The controller's scenario counts every session, so it comes first.
  { controller, 'killed-drills': killedDrills, pods, continuity },
  { permissions, admission, commands, helm, migrations },
  // A pull is denied only while no node has the image, so the registry's scenario comes first.
  { registry, 'exported-chart': exportedChart },
);
