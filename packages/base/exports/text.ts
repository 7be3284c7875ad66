/** Formats and quotes text for people and for shells, and parses sizes and durations. */
export { excerpt } from '../src/excerpt.ts';
export {
  byCode,
  counted,
  duration,
  firstLine,
  listed,
  megabytes,
  percent,
  printable,
  timeText,
} from '../src/format.ts';
export { nearestName } from '../src/nearest-name.ts';
export { allUnquoted, quoted, unquoted, withoutQuotes } from '../src/quoted-text.ts';
export {
  containerCommand,
  hasNonShellNames,
  plainWords,
  shellCommand,
  shellWord,
} from '../src/shell-command.ts';
export {
  CPU_PATTERN,
  DURATION_PATTERN,
  parseCpu,
  parseDuration,
  parsePercent,
  parseSize,
  PERCENT_PATTERN,
  SIZE_PATTERN,
} from '../src/units.ts';
