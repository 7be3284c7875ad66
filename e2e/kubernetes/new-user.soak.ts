/** A user with the installed package follows the manual, on a cluster that has never seen Holdfast. */
import { disasterRecovery } from './scenarios/new-user/disaster-recovery.ts';
import { documentedCommands } from './scenarios/new-user/documented-commands.ts';
import { firstDeploy } from './scenarios/new-user/first-deploy.ts';
import { githubActions } from './scenarios/new-user/github-actions.ts';
import { installation } from './scenarios/new-user/installation.ts';
import { lostMachine } from './scenarios/new-user/lost-machine.ts';
import { journey } from './support/journey.ts';

// The manual runs doctor, which fails with a single node.
journey(
  { nodes: 2 },
  {
    installation,
    'documented-commands': documentedCommands,
    'first-deploy': firstDeploy,
    'github-actions': githubActions,
    'lost-machine': lostMachine,
    'disaster-recovery': disasterRecovery,
  },
);
