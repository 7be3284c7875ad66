/** Chooses the store for a location. The code for a vendor is loaded only when it is needed. */
import type { Environment } from '@holdfast/base';
import { vendorOf } from './location.ts';
import type { Bucket } from './bucket-store.ts';
import { FolderStore } from './folder-store.ts';
import type { ObjectStore } from './object-store.ts';
import type { ClientOptions } from './store-client.ts';
import type { StoreSettings } from '../options.ts';

/** @param env has the static credentials, if there are any */
export async function openStore(
  { to, endpoint: given, region, proxy, ca }: StoreSettings,
  env: Environment,
  more: Pick<ClientOptions, 'work' | 'sleep'> = {},
): Promise<ObjectStore> {
  const vendor = vendorOf(to);
  if (vendor === undefined) return new FolderStore(to);
  const [, bucket = '', ...path] = to.split('/').filter(Boolean);
  const endpoint = given?.replace(/\/+$/, '');
  const proxied = proxy === undefined ? env : { ...env, HTTPS_PROXY: proxy, HTTP_PROXY: proxy };
  const options = { ...more, location: to, env: proxied, ca };
  const open: Record<typeof vendor, () => Promise<Bucket>> = {
    s3: async () => new (await import('./s3-bucket.ts')).S3Bucket({ bucket, endpoint, region }, options),
    gs: async () => new (await import('./google-bucket.ts')).GoogleBucket({ bucket, endpoint }, options),
    azure: async () =>
      new (await import('./azure-container.ts')).AzureContainer(
        { account: bucket, container: path[0] ?? '', endpoint },
        options,
      ),
  };
  return new (await import('./bucket-store.ts')).BucketStore(
    await open[vendor](),
    path.slice(vendor === 'azure' ? 1 : 0),
  );
}
