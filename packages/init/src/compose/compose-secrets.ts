/** Collects the values that stay out of `holdfast.yaml`, as the keys of one secret. Pure. */

/** The secret's name is the application's with this suffix. */
export const SECRET_SUFFIX = '-compose';

interface Use {
  readonly service: string;
  readonly name: string;
  readonly value: string | undefined;
  readonly source: { secret: string; key: string };
}

/** A variable's name may have characters that a Secret's key may not. */
function keyOf(name: string): string {
  return name.replaceAll(/[^\w.-]/g, (character) => `-${character.codePointAt(0)}-`);
}

export class ComposeSecrets {
  readonly #uses: Use[] = [];
  readonly #secret: string;

  constructor(app: string) {
    this.#secret = `${app}${SECRET_SUFFIX}`;
  }

  /** Returns the source for the file. Services share a key while they agree on its value, so a later call may rename it. */
  add(service: string, name: string, value: string | undefined): Use['source'] {
    const source = { secret: this.#secret, key: keyOf(name) };
    this.#uses.push({ service, name, value, source });
    const namesakes = this.#uses.filter((use) => use.name === name);
    if (namesakes.some((use) => use.value !== value))
      for (const use of namesakes) use.source.key = `${use.service}.${keyOf(name)}`;
    return source;
  }

  /** Returns whether a service already has another value under this name. */
  clashes(service: string, name: string, value: string | undefined): boolean {
    return this.#uses.some((use) => use.service === service && use.name === name && use.value !== value);
  }

  /** Returns undefined if the project has no value for the key. */
  get(key: string): string | undefined {
    return this.#uses.find(({ source }) => source.key === key)?.value;
  }
}
