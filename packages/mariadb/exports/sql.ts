/** SQL as text: quotes names and values, and splits statements into tokens as MariaDB's own lexer does. */
export { plainEnd, tokenAt, usualEscapes, type Escapes, type Token } from '../src/sql/lexer.ts';
export { hexText, qualifiedName, quotedName, type TableName } from '../src/sql/quote.ts';
export { leadingTokens, newestServer, oldestServer, type LeadingToken } from '../src/sql/tokens.ts';
