/** Seeded lives of an application, two of which begin with the previous release of Holdfast and upgrade it. */
import { galeraDeploy } from './scenarios/life-cycle/galera-deploy.ts';
import { galeraHelm } from './scenarios/life-cycle/galera-helm.ts';
import { upgradeDeploy } from './scenarios/life-cycle/upgrade-deploy.ts';
import { upgradeHelm } from './scenarios/life-cycle/upgrade-helm.ts';
import { journey } from './support/journey.ts';

journey(
  { nodes: 1 },
  {
    'upgrade-deploy': upgradeDeploy,
    'upgrade-helm': upgradeHelm,
    'galera-deploy': galeraDeploy,
    'galera-helm': galeraHelm,
  },
);
