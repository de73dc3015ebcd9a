/**
 * A process that campaigns forever: `candidate.js ADDRESSES ELECTION FILE [planted]`. While it leads, it appends its term and
 * token to the file, which stands for the requests to a resource.
 */
import { appendFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from '../../src/client/index.ts';

const [addresses, name, file, planted] = process.argv.slice(2) as [string, string, string, string?];
process.on('disconnect', () => process.exit());
const kv = await connect(addresses, { connectTimeoutMs: 10_000 });
const election = kv.election(name, { ttlMs: 1500 });

for (let count = 1; ; count++) {
  const id = `${process.pid}.${count}`;
  const { token, signal } = await election.campaign(id);
  // The planted bug takes tokens from a counter that candidates do not share.
  const line = `${id} ${planted === undefined ? token : count}\n`;
  while (!signal.aborted && !(await recordTerm(id, line).catch(() => false))) await delay(20);
  if (signal.aborted) continue;
  for (; !signal.aborted; await delay(20)) appendFileSync(file, line);
  // A request that was on its way when the term ended.
  appendFileSync(file, line);
  console.log(`${id} ended`);
}

/** Commits only during the term, so the list has the true order of the terms, whatever their tokens are. */
function recordTerm(id: string, line: string): Promise<boolean> {
  return kv.transaction(
    async (tx) => {
      const [leader, terms] = await tx.getMany([name, `${name}:terms`]);
      if (leader === id) tx.set(`${name}:terms`, (terms ?? '') + line);
      return leader === id;
    },
    { timeoutMs: 2000 },
  );
}
