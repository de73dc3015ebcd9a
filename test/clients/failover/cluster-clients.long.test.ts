/** ioredis and node-redis in cluster mode. `npm run applications -- cluster-mode` checks the clients of other languages. */
import { join } from 'node:path';
import t from 'tap';
import { projectRoot } from '../../support/project-root.ts';
import { Tool } from '../tools.ts';
import { checkClusterClients } from './cluster-scenario.ts';

const PROGRAM = join(projectRoot(), 'test/clients/failover/cluster-program.ts');

t.test('cluster clients', (t) =>
  checkClusterClients(t, [
    {
      clients: ['ioredis', 'node-redis'],
      start: (addresses) => new Tool(t, 'node', [PROGRAM, ...addresses]),
    },
  ]),
);
