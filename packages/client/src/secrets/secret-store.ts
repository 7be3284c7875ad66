/** Where a platform keeps secrets. */
export interface SecretStore {
  /** Says when instances get a changed value. */
  whenApplied(): Promise<string>;
  /** Returns the names of the secrets that were set through Holdfast. */
  names(): Promise<string[]>;
  /** Returns undefined if there is no such secret. */
  keys(secret: string): Promise<string[] | undefined>;
  set(secret: string, key: string, value: Buffer): Promise<void>;
  /** Removes one key, or without a key the whole secret. */
  remove(secret: string, key: string | undefined): Promise<void>;
}
