// `holdfast/express-session`: the sources in the repository, what they are compiled to in the package.
import { existsSync } from 'node:fs';

const source = new URL('../packages/sessions/src/express-sessions.ts', import.meta.url);
const built = new URL('../dist/session/express-sessions.js', import.meta.url);

export const { HoldfastStore } = await import((existsSync(source) ? source : built).href);
