/** The kinds of location of an archive: a folder, or a URL whose scheme names the API of an object store. */
const VENDORS = ['s3', 'gs', 'azure'] as const;

export type Vendor = (typeof VENDORS)[number];

/** Returns undefined for a folder. */
export function vendorOf(location: string): Vendor | undefined {
  return VENDORS.find((vendor) => location.startsWith(`${vendor}://`));
}

export function isBucket(location: string): boolean {
  return vendorOf(location) !== undefined;
}

export const BUCKET_URLS = 's3://BUCKET/PATH, gs://BUCKET/PATH or azure://ACCOUNT/CONTAINER/PATH';

/** Matches those URLs, and any path that does not look like the URL of another kind of store. */
export const LOCATION_PATTERN: RegExp =
  /^((s3:\/\/|gs:\/\/|azure:\/\/[a-z0-9]{3,24}\/)[a-zA-Z0-9][a-zA-Z0-9._-]{1,254}(\/[A-Za-z0-9_=-][A-Za-z0-9._=-]*)*\/?|[^:~][^:]*)$/;
