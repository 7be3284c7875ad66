/** The schemas of `migrations`, for the main database and for an additional one. */
import { durationWithin, filePath, group, imageName, label, objectName, text } from './schema-terms.ts';

const migrationsShape = {
  run: text('the command that migrates the database', { pattern: /\S/ })
    .optional()
    .describe('A migration command to run instead of SQL files, such as python manage.py migrate.'),
  service: label
    .optional()
    .describe(
      'The service whose environment and image the command uses, by default the first with the database.',
    ),
  timeout: durationWithin('1s', '576h', '10m')
    .optional()
    .describe('How long the command may run before it is stopped and fails, by default without limit.'),
  image: imageName.optional().describe('An image with the SQL files in /migrations, for Kubernetes.'),
  configMap: objectName('the name of a ConfigMap')
    .optional()
    .describe('A ConfigMap with the SQL files as its keys, for Kubernetes.'),
};

const FOLDER = 'The folder of SQL files, such as V1__name.sql.';
const ONE_SOURCE = { error: 'image or configMap, not both' };
const NOT_BOTH = { not: { required: ['image', 'configMap'] } };

export const migrations = group('path, run, image, configMap', {
  path: filePath.default('./migrations').describe(FOLDER),
  ...migrationsShape,
})
  .refine(({ image, configMap }) => image === undefined || configMap === undefined, ONE_SOURCE)
  .meta(NOT_BOTH);

/** The default folder is the main database's, so these have none. */
export const additionalMigrations = group('path, run, image, configMap', {
  path: filePath.optional().describe(FOLDER),
  ...migrationsShape,
})
  .refine(({ image, configMap }) => image === undefined || configMap === undefined, ONE_SOURCE)
  .meta(NOT_BOTH);
