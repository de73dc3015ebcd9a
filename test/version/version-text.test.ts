import t from 'tap';
import { VERSION_TIME_MAX, type Version } from '../../src/version/version.ts';
import { parseVersionText, versionText } from '../../src/version/version-text.ts';

t.test('every version round-trips through its text', async (t) => {
  const versions: Version[] = [
    { time: 1, node: 0 },
    { time: 775736524800001, node: 0x1a2b3c4e },
    { time: VERSION_TIME_MAX, node: 0xffffffff },
  ];
  for (const version of versions) t.strictSame(parseVersionText(versionText(version)), version);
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
