/** The subcommands, in the order of the help. */

import type { Host } from '../harness/host.ts';
import type { Command, CommandOutput } from '../harness/suite.ts';
import { allSuite, headlineSuite } from './all.ts';
import { backlogSuite } from './backlog/suite.ts';
import { backupSuite } from './backup/suite.ts';
import { COMPARISONS, compare } from './compare/command.ts';
import { failoverSuite } from './failover/suite.ts';
import { faultsSuite } from './faults/suite.ts';
import { httpSuite } from './http.ts';
import { listingSuite } from './listing/suite.ts';
import { migrationSuite } from './migration/suite.ts';
import { movingSuite } from './moving/suite.ts';
import { nodesSuite } from './nodes.ts';
import { queueSuite } from './queue/suite.ts';
import { regionsSuite } from './regions/suite.ts';
import { measureThroughput } from './throughput/suite.ts';
import { typesSuite } from './types/suite.ts';

const SUITES = [
  headlineSuite,
  allSuite,
  faultsSuite,
  failoverSuite,
  movingSuite,
  httpSuite,
  nodesSuite,
  regionsSuite,
  listingSuite,
  typesSuite,
  queueSuite,
  backlogSuite,
  migrationSuite,
  backupSuite,
];

export const COMMANDS: readonly Command[] = [...SUITES, ...COMPARISONS];

export function dispatch(args: readonly string[], host: Host): Promise<CommandOutput> {
  const [name, ...rest] = args;
  if (name === 'compare') return compare(rest, host);
  const suite = SUITES.find((candidate) => candidate.name === name);
  return suite ? suite.execute(rest, host) : measureThroughput(args, host, COMMANDS);
}
