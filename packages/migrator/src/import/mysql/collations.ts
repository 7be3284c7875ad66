/** Maps MySQL 8's collations to MariaDB's nearest ones, which also do not pad with spaces. Pure. */

const MYSQL_COLLATION = /^utf8mb4_(?:(\w+)_)?0900_(bin|a[is]_c[is])(?:_ks)?$/;

/** MySQL's language codes with MariaDB's names. Russian and a few others use the root collation in both. */
const LANGUAGES: Readonly<Record<string, string>> = {
  cs: 'czech_',
  da: 'danish_',
  de_pb: 'german2_',
  eo: 'esperanto_',
  es: 'spanish_',
  es_trad: 'spanish2_',
  et: 'estonian_',
  gl: 'spanish_',
  hr: 'croatian_',
  bs: 'croatian_',
  sr_latn: 'croatian_',
  hu: 'hungarian_',
  is: 'icelandic_',
  la: 'roman_',
  lt: 'lithuanian_',
  lv: 'latvian_',
  nb: 'danish_',
  nn: 'danish_',
  pl: 'polish_',
  ro: 'romanian_',
  sk: 'slovak_',
  sl: 'slovenian_',
  sv: 'swedish_',
  tr: 'turkish_',
  vi: 'vietnamese_',
};

/**
 * Returns the replacement for a collation that the server lacks, or undefined if it needs or has none.
 * @param known the server's collations
 */
export function nearestCollation(name: string, known: ReadonlySet<string>): string | undefined {
  const [whole, language = '', strength] = MYSQL_COLLATION.exec(name.toLowerCase()) ?? [];
  if (whole === undefined || known.has(whole)) return undefined;
  if (strength === 'bin') return 'utf8mb4_nopad_bin';
  const nearest = `utf8mb4_uca1400_${LANGUAGES[language] ?? ''}nopad_${strength}`;
  if (known.has(nearest)) return nearest;
  // An external server before 10.10 has no UCA 14 collations.
  return strength === 'ai_ci' ? 'utf8mb4_unicode_520_nopad_ci' : 'utf8mb4_nopad_bin';
}
