/** Loaded before property tests, so that they use the same cases on every run. The soak uses its own seed. */
import { configureGlobal } from 'fast-check';

configureGlobal({ seed: Number(process.env['HOLDFAST_SEED'] ?? 1) });
