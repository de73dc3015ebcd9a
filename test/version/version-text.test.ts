import t from 'tap';
import {
  formatVersion,
  NO_VERSION,
  parseVersion,
  VERSION_TIME_MAX,
  type Version,
} from '../../src/version/version.ts';
import { parseVersionText, versionText } from '../../src/version/version-text.ts';

t.test('every version round-trips through its text', async (t) => {
  const versions: Version[] = [
    { time: 1, node: 0 },
    { time: 775736524800001, node: 0x1a2b3c4e },
    { time: VERSION_TIME_MAX, node: 0xffffffff },
  ];
  for (const version of versions) t.strictSame(parseVersionText(versionText(version)), version);
  for (const version of [...versions, NO_VERSION])
    t.strictSame(parseVersion(formatVersion(version)), version);
  t.equal(versionText(versions[1]!), '7mz4ftxxc1-1a2b3c4e');
});

t.test('any other text is rejected', async (t) => {
  for (const text of [
    '',
    '-',
    '1',
    '1-',
    '-1',
    '1-g',
    '1-123456789',
    'A-1',
    ' 1-1',
    '1-1\n',
    'zzzzzzzzzzz-1',
  ])
    t.equal(parseVersionText(text), undefined, JSON.stringify(text));
});

t.test('parseVersion accepts only what formatVersion writes', async (t) => {
  for (const text of [
    '',
    '2026-02-30T21:51:52.123Z+7@1a2b3c4e',
    '2019-11-20T21:51:52.123Z+7@1a2b3c4e',
    '2026-11-20T21:51:52.123Z+4096@1a2b3c4e',
    '2026-11-20T21:51:52.123Z 7@1a2b3c4e',
    '2026-11-20T21:51:52.123Z+7@1a2b3c4d',
  ])
    t.throws(() => parseVersion(text), { code: 'BAD_REQUEST' }, text);
});
