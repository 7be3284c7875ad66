/** Internals that tests, benchmarks and scripts outside this package use. The product never imports them. */
export { splitWords } from '../src/compose/shell-words.ts';
