import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stableDefinition } from './stable-definition.ts';

const table = "CREATE TABLE `t` (\n  `a` int COMMENT ' AUTO_INCREMENT=7 '\n) ENGINE=InnoDB";

function withPartitions(...lines: string[]): string {
  return [`${table} WITH SYSTEM VERSIONING`, ` PARTITION BY SYSTEM_TIME ${lines.join('\n')}`].join('\n');
}

test('counters, the start of system time and automatic partitions do not count', () => {
  assert.equal(stableDefinition(table.replace('InnoDB', 'InnoDB AUTO_INCREMENT=9')), table);
  const from = (day: string): string =>
    withPartitions(`INTERVAL 1 DAY STARTS TIMESTAMP'${day} 00:00:00'`, 'PARTITIONS 3');
  assert.equal(stableDefinition(from('2026-01-01')), stableDefinition(from('2026-01-02')));
  const auto = (...partitions: string[]): string =>
    withPartitions(
      "INTERVAL 1 HOUR STARTS TIMESTAMP'2026-01-01 00:00:00' AUTO",
      'SUBPARTITION BY KEY (`a`)',
      ...partitions,
    );
  assert.equal(
    stableDefinition(auto('PARTITIONS 3')),
    stableDefinition(
      auto('(PARTITION `p0` HISTORY ENGINE = InnoDB,', ' PARTITION `pn` CURRENT ENGINE = InnoDB)'),
    ),
  );
});

test('what the author of a table has chosen counts', () => {
  const definitions = [
    table,
    withPartitions('LIMIT 100', 'PARTITIONS 3'),
    withPartitions('LIMIT 100', 'PARTITIONS 4'),
    withPartitions('LIMIT 100 AUTO', 'PARTITIONS 4'),
    withPartitions("INTERVAL 1 DAY STARTS TIMESTAMP'2026-01-01 00:00:00'", 'PARTITIONS 3'),
    withPartitions("INTERVAL 2 DAY STARTS TIMESTAMP'2026-01-01 00:00:00'", 'PARTITIONS 3'),
  ];
  assert.equal(new Set(definitions.map(stableDefinition)).size, definitions.length);
});
