/** Loads and parses holdfast.yaml, and the files beside it. */
export { dotenvClashes } from '../src/dotenv-clashes.ts';
export { readEnvFile, readNamedFile } from '../src/env-file.ts';
export { findEnvironment } from '../src/environments.ts';
export { FileError, formatPath, type FileProblem } from '../src/file-error.ts';
export { initialDataOf } from '../src/initial-data.ts';
export { loadApp, readAppName, readText, shortName } from '../src/load.ts';
export { withPageText } from '../src/maintenance-page.ts';
export { appFromData, parseApp } from '../src/parse.ts';
export { unlessEmpty } from '../src/to-service.ts';
export { defaultDatabaseName, MAX_COMBINED_NAME_LENGTH } from '../src/names.ts';
