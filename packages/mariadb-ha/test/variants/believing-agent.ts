/** A broken agent: after a restart it trusts whatever its volume holds. */
import { believeOwnVolume } from './believing.ts';

believeOwnVolume();
