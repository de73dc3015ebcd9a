/** Python's job queues, and a lock that waits with a blocking pop. */
import t from 'tap';
import { installPythonLibrary } from '../python.ts';
import { testWith } from '../tools.ts';
import { checkApplication } from './application.ts';
import { PYTHON_APPLICATIONS } from './python-applications.ts';

testWith(t, ['python3'], 'Python libraries', async (t) => {
  const packages = await installPythonLibrary(t, 'redis==8.2.1', ...Object.keys(PYTHON_APPLICATIONS));
  if (packages === undefined) return;
  for (const [name, application] of Object.entries(PYTHON_APPLICATIONS))
    await t.test(name, (t) => checkApplication(t, application, { PYTHONPATH: packages }));
});
