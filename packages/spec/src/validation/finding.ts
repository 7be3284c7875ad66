/** A validation error, located by its key path. The line and column are added later. */
export interface ValidationFinding {
  /** The keys from the root of the file. */
  readonly path: readonly string[];
  /** Whether the key or its value is wrong. */
  readonly part: 'key' | 'value';
  readonly message: string;
  /** A description of what would be valid. */
  readonly expected: string;
  readonly nearest?: string;
}
