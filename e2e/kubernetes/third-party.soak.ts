/** Other people's applications, builders, ingress controller and monitoring. */
import { applications } from './scenarios/third-party/applications.ts';
import { builders } from './scenarios/third-party/builders.ts';
import { fromCompose } from './scenarios/third-party/from-compose.ts';
import { prometheusOperator } from './scenarios/third-party/prometheus-operator.ts';
import { traefik } from './scenarios/third-party/traefik.ts';
import { wordpress } from './scenarios/third-party/wordpress.ts';
import { journey } from './support/journey.ts';

journey(
  { nodes: 2 },
  {
    builders,
    traefik,
    'prometheus-operator': prometheusOperator,
    applications,
    wordpress,
    'from-compose': fromCompose,
  },
);
