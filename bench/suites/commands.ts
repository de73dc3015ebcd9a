/** The subcommands, in the order of the help. */

import type { Host } from '../harness/host.js';
import type { Command, CommandOutput } from '../harness/suite.js';
import { allSuite, headlineSuite } from './all.js';
import { backlogSuite } from './backlog/suite.js';
import { cacheSuite } from './cache/suite.js';
import { collectionsSuite } from './collections/suite.js';
import { COMPARISONS, compare } from './compare/command.js';
import { failoverSuite } from './failover/suite.js';
import { faultsSuite } from './faults/suite.js';
import { fullSuite } from './full/suite.js';
import { healingSuite } from './healing/suite.js';
import { heavySuite } from './heavy/suite.js';
import { httpSuite } from './http.js';
import { largeSuite } from './large/suite.js';
import { newKeysSuite } from './listing/new-keys.js';
import { listingSuite } from './listing/suite.js';
import { migrationSuite } from './migration/suite.js';
import { movingSuite } from './moving/suite.js';
import { nodesSuite } from './nodes.js';
import { outageSuite } from './outage/suite.js';
import { overloadSuite } from './overload/suite.js';
import { burstsSuite } from './queue/bursts.js';
import { queueSuite } from './queue/suite.js';
import { regionsSuite } from './regions/suite.js';
import { scaleSuite } from './scale/suite.js';
import { slowDiskSuite } from './slow-disk/suite.js';
import { steadySuite } from './steady/suite.js';
import { measureThroughput } from './throughput/suite.js';
import { transactionsSuite } from './transactions/suite.js';
import { typesSuite } from './types/suite.js';
import { watchSuite } from './watch/suite.js';

const SUITES = [
  headlineSuite,
  allSuite,
  faultsSuite,
  failoverSuite,
  healingSuite,
  movingSuite,
  overloadSuite,
  httpSuite,
  scaleSuite,
  largeSuite,
  slowDiskSuite,
  nodesSuite,
  transactionsSuite,
  regionsSuite,
  listingSuite,
  newKeysSuite,
  typesSuite,
  collectionsSuite,
  queueSuite,
  burstsSuite,
  backlogSuite,
  heavySuite,
  fullSuite,
  watchSuite,
  steadySuite,
  cacheSuite,
  outageSuite,
  migrationSuite,
];

export const COMMANDS: readonly Command[] = [...SUITES, ...COMPARISONS];

export function dispatch(args: readonly string[], host: Host): Promise<CommandOutput> {
  const [name, ...rest] = args;
  if (name === 'compare') return compare(rest, host);
  const suite = SUITES.find((candidate) => candidate.name === name);
  return suite ? suite.execute(rest, host) : measureThroughput(args, host, COMMANDS);
}
