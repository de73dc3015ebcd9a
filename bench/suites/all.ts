/** `npm run bench -- headline` and `all`: the commands behind the tables of the project's README, and of `bench/README.md`. */
import { defineSequence } from './sequence.ts';

const TURNS = '--duration 0.8 --warmup 0.2 --max-warmup 120';
const MANY_KEYS = '--keys 3000000 --duration 1 --warmup 0.2 --max-warmup 45';

export const HEADLINE_COMMANDS: Readonly<Record<string, string>> = {
  redis: `compare redis --only get,set ${MANY_KEYS}`,
  everysec: `compare redis --only set --fsync everysec ${MANY_KEYS}`,
  etcd: `compare etcd --only get,set,txn-2 ${MANY_KEYS}`,
  queue: 'queue --backlogs 1000 --max-warmup 90',
};

export const PAGE_COMMANDS: Readonly<Record<string, string>> = {
  headline: 'headline',
  failover: 'failover --rounds 3',
  faults: 'faults --duration 8',
  moving: 'moving',
  'redis-txn': `compare redis --only incr,hot-incr,limiter,txn-2,txn-10 ${TURNS}`,
  collections: 'types',
  listing: 'listing --keys 1000000',
  backlog:
    'backlog --nodes 0,3 --no-ratio --only laravel,flow,stalled,drain,remove-on-complete,purge,large-values,rename',
  regions: 'regions',
  nodes: 'nodes',
  tls: `compare tls ${TURNS}`,
  http: 'http --nodes 3 --idle 10',
};

export const headlineSuite = defineSequence({
  name: 'headline',
  summary: "the figures of the project's README",
  length: 'The run takes about 25 minutes on two cores.',
  commands: HEADLINE_COMMANDS,
  charted: 'etcd',
});

export const allSuite = defineSequence({
  name: 'all',
  summary: 'the main run of bench/README.md',
  length: 'The run takes about an hour on two cores.',
  commands: PAGE_COMMANDS,
  charted: 'headline',
});
