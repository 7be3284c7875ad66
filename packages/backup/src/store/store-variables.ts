/** The environment variables with which each kind of object store is reached. Pure. */
import { vendorOf, type Vendor } from './location.ts';

const words = (prefix: string, text: string): string[] => text.split(/\s+/).map((name) => prefix + name);

/** `keys` are those of `backup.secret`, of which the last is the password. Without it, the vendor's tools read the `others` too. */
const VARIABLES: Readonly<Record<Vendor, Readonly<Record<'keys' | 'others', readonly string[]>>>> = {
  s3: {
    keys: ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'],
    others: words(
      'AWS_',
      `SESSION_TOKEN PROFILE CONFIG_FILE SHARED_CREDENTIALS_FILE ROLE_ARN WEB_IDENTITY_TOKEN_FILE ENDPOINT_URL_STS
      CONTAINER_CREDENTIALS_FULL_URI CONTAINER_CREDENTIALS_RELATIVE_URI CONTAINER_AUTHORIZATION_TOKEN_FILE
      EC2_METADATA_DISABLED EC2_METADATA_SERVICE_ENDPOINT`,
    ),
  },
  gs: { keys: ['GOOGLE_CREDENTIALS'], others: ['GOOGLE_APPLICATION_CREDENTIALS', 'GCE_METADATA_HOST'] },
  azure: {
    keys: ['AZURE_STORAGE_KEY'],
    others: words(
      'AZURE_',
      'CLIENT_ID TENANT_ID FEDERATED_TOKEN_FILE AUTHORITY_HOST POD_IDENTITY_AUTHORITY_HOST',
    ),
  },
};

/** These apply with `backup.secret` too. */
export const CONNECTION_VARIABLES: readonly string[] = [
  'AWS_REGION',
  'NODE_EXTRA_CA_CERTS',
  ...['HTTPS_PROXY', 'HTTP_PROXY', 'NO_PROXY'].flatMap((name) => [name, name.toLowerCase()]),
];

/** Returns the keys of `backup.secret` for a location, which become environment variables. */
export function credentialKeys(location = ''): readonly string[] {
  const vendor = vendorOf(location);
  return vendor === undefined ? [] : VARIABLES[vendor].keys;
}

/** Returns the shell's variables that reach the backup process on a machine without `backup.secret`. */
export function cloudVariables(location = ''): readonly string[] {
  const vendor = vendorOf(location);
  return vendor === undefined
    ? []
    : [...VARIABLES[vendor].keys, ...VARIABLES[vendor].others, ...CONNECTION_VARIABLES, 'HOME'];
}
