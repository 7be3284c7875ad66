/** Splits SQL into tokens as MariaDB's own lexer does. */
export { plainEnd, tokenAt, usualEscapes, type Escapes, type Token } from '../src/sql/lexer.ts';
export { leadingTokens, newestServer, oldestServer, type LeadingToken } from '../src/sql/tokens.ts';
