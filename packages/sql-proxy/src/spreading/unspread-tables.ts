/** The tables and views that keep a statement on the primary, which its text alone does not show. Pure. */
import { whyNotHarmless } from './harmless-reads.ts';

export interface View {
  readonly name: string;
  /** It is empty if the account may not see it. */
  readonly definition: string;
}

export class UnspreadTables {
  #pattern: RegExp | undefined;

  /** @param tables those whose rows may differ between the servers */
  constructor(tables: readonly string[], views: readonly View[]) {
    const names = new Set(tables);
    let known = -1;
    // A view is harmful if one that it reads is.
    while (known !== names.size) {
      known = names.size;
      this.#pattern = patternOf(names);
      for (const { name, definition } of views)
        if (whyNotHarmless(definition, true) !== undefined || this.areNamedIn(definition)) names.add(name);
    }
  }

  /** A column or a string with such a name counts too. */
  areNamedIn(sql: string): boolean {
    return this.#pattern?.test(sql) === true;
  }
}

/** Beyond ASCII, a name's bytes depend on the client's character set, and quotes in it are doubled. */
function patternOf(names: ReadonlySet<string>): RegExp | undefined {
  if (names.size === 0) return undefined;
  const patterns = [...names].map((name) =>
    /^[\w$]+$/.test(name) ? String.raw`(?<![a-z_])${RegExp.escape(name)}(?!\w)` : oddNamePattern(name),
  );
  return new RegExp(patterns.join('|'), 'i');
}

function oddNamePattern(name: string): string {
  if (/[\u0080-\u00FF]/.test(name)) return String.raw`[\u0080-\u00FF]`;
  const parts = name.split(/[`"]+/).map((part) => RegExp.escape(part));
  return parts.join('[`"]+');
}
