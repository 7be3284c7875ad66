/** Judges what the comparisons have found in the table of `drill divergence`. Pure. */
import { DIVERGING, type ResultOf } from '@holdfast/backup';
import { differenceText, type Difference } from '@holdfast/mariadb-ha/status';

export interface Judgement {
  readonly found: readonly string[];
  readonly wrong: readonly string[];
}

export function ownDifferences(differences: readonly Difference[]): Difference[] {
  return differences.filter(({ table }) => table === DIVERGING.table);
}

/** @param victim the server on which the row was changed */
export function judgeServers(differences: readonly Difference[], victim: string): Judgement {
  const own = ownDifferences(differences);
  const right = own.filter(({ server, range = '' }) => server === victim && hasKey(range));
  const alarms = own
    .filter((one) => !right.includes(one))
    .map((one) => `a false alarm: ${differenceText(one)}`);
  const missed = right.length === 0 ? [`the changed row on ${victim} was not found`] : [];
  return { found: right.map((one) => differenceText(one)), wrong: [...missed, ...alarms] };
}

export function judgeArchive({ unchanged, changed }: ResultOf<'compareDrill'>): Judgement {
  const right = changed.filter(hasKey);
  const missed = right.length === 0 ? ['the row that differs from the archive was not found'] : [];
  return {
    found: right.map((text) => `in a restore, the ${text}`),
    wrong: [...missed, ...unchanged.map((text) => `even without a change, the restored ${text}`)],
  };
}

/** Returns whether the text names a range of keys that includes the changed row's. */
function hasKey(text: string): boolean {
  const [range, after = -Infinity, until = Infinity] =
    /\bid(?= )(?: above (\d+))?(?: up to (\d+))?/.exec(text) ?? [];
  return (
    range !== undefined && range !== 'id' && Number(after) < DIVERGING.key && DIVERGING.key <= Number(until)
  );
}
