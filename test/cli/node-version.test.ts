import t from 'tap';
import { isSupported } from '../../cli/node-version.ts';

t.test('unsupported Node.js versions are refused', async (t) => {
  for (const version of ['26.0.0', '26.15.1', '27.1.0', '100.0.0']) t.ok(isSupported(version), version);
  for (const version of ['8.17.0', '20.20.2', '24.1.0', '25.9.0']) t.notOk(isSupported(version), version);
});
