/** The rows of `payloads.tsv`. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../support/project-root.ts';

export const RECORDED_PAYLOADS = readFileSync(join(projectRoot(), 'test/rdb/payloads.tsv'), 'utf8')
  .split('\n')
  .filter((line) => line !== '' && !line.startsWith('#'))
  .map((line) => {
    const [server, value, , reads, replies, hex] = line.split('\t');
    return {
      name: `${value} of ${server}`,
      reads: reads!.split('; ').map((read) => read.split(' ')),
      replies: replies!,
      payload: Buffer.from(hex!, 'hex'),
    };
  });
