/** A broken agent: after a restart it believes whatever its volume holds. */
import { believeOwnVolume } from './believing.ts';

believeOwnVolume();
