/** What a router has noticed in its traffic, for the status and the log. Pure. */
export interface RouterReport {
  /** The limits that are reached or nearly reached, one sentence each. */
  readonly warnings: readonly string[];
  /** A sentence for each instance that fails its requests while the others succeed, by its id. */
  readonly failing: Readonly<Record<string, string>>;
}

export const NOTHING_NOTICED: RouterReport = { warnings: [], failing: {} };

export function describeFailing(isEjected: boolean): string {
  const effect = isEjected ? ', so it gets none for a while' : '';
  return `it fails its requests while the other instances succeed${effect}`;
}

/** Returns what to log about the router and its instances. */
export function reportChanges(
  before = NOTHING_NOTICED,
  after = NOTHING_NOTICED,
): { part: string; text: string; isProblem: boolean }[] {
  const instances = Object.keys({ ...before.failing, ...after.failing });
  return [
    ...after.warnings
      .filter((text) => !before.warnings.includes(text))
      .map((text) => ({ part: 'router', text, isProblem: true })),
    ...instances
      .filter((id) => before.failing[id] !== after.failing[id])
      .map((id) => ({
        part: id,
        text: after.failing[id] ?? 'it no longer fails more requests than the other instances',
        isProblem: id in after.failing,
      })),
  ];
}
