/** The process that numbers entries. */
export { eraseToken } from '../src/erase-token.ts';
export { TOKEN_HEADER } from '../src/service/forward.ts';
export { ledgerSettings } from '../src/service/ledger-settings.ts';
export { runLedger } from '../src/service/run-ledger.ts';
