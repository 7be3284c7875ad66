/** The journey of `npm test`: the example from its installation to its removal. */
import { helmRelease } from './scenarios/application/helm-release.ts';
import { journey } from './support/journey.ts';

journey({ nodes: 2 }, { 'helm-release': helmRelease });
