import assert from 'node:assert/strict';
import { test } from 'node:test';
import { project, translate, WEB, type Outcome } from '../../test/compose-projects.ts';

function withServer(db: object, files: Record<string, string> = {}): Promise<Outcome> {
  return translate({ ...project({ web: WEB, db: { image: 'mysql', ...db } }), ...files });
}

test('the database keeps its time zone, wherever the project sets it', async () => {
  const cases: [zone: string, db: object, files?: Record<string, string>][] = [
    ['Asia/Tokyo', { environment: { TZ: ':/usr/share/zoneinfo/Asia/Tokyo' } }],
    ['+09:00', { environment: { TZ: 'JST-9' } }],
    ['Asia/Tokyo', { environment: { TZ: 'Asia/Tokyo' }, command: '--default-time-zone=SYSTEM' }],
    ['-03:00', { environment: { TZ: 'Asia/Tokyo' }, command: '--default-time-zone -03:00' }],
    ['Asia/Tokyo', { volumes: ['/usr/share/zoneinfo/Asia/Tokyo:/etc/localtime:ro'] }],
    [
      'Asia/Tokyo',
      { build: '.' },
      { Dockerfile: 'FROM mysql\nRUN ln -sf /usr/share/zoneinfo/Asia/Tokyo /etc/localtime' },
    ],
    [
      '+01:00',
      { volumes: ['./a.sql:/docker-entrypoint-initdb.d/a.sql'] },
      { 'a.sql': "SET PERSIST time_zone = '+01:00';" },
    ],
  ];
  for (const [zone, db, files] of cases)
    assert.equal((await withServer(db, files)).at('database.settings.time_zone'), zone, JSON.stringify(db));
});

test('a time zone that the project does not show is asked for', async () => {
  const servers = [
    { volumes: ['/etc/localtime:/etc/localtime:ro'] },
    { environment: { TZ: '${NONE}' } },
    { environment: { TZ: 'Asia/Nowhere' } },
    { environment: { TZ: '+09:00' } },
  ];
  for (const db of servers) {
    const { at, said } = await withServer(db);
    assert.equal(at('database.settings'), undefined);
    assert.match(said, /runs in UTC; .*database.settings.time_zone/);
    assert.doesNotMatch(said, /initialData/);
  }
});
