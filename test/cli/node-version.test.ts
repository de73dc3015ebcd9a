import t from 'tap';
import { isSupported } from '../../cli/node-version.js';

t.test('unsupported Node.js versions are refused', async (t) => {
  for (const version of ['20.15.0', '20.20.2', '22.2.0', '23.0.0', '24.1.0'])
    t.ok(isSupported(version), version);
  for (const version of ['18.19.0', '20.14.1', '21.7.3', '22.1.0']) t.notOk(isSupported(version), version);
});
