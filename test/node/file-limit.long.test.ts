/** A node whose store nears the 65,535 files that the log engine can have. */
import t from 'tap';
import { Cluster } from '../support/cluster.ts';
import { addColdFiles } from '../support/cold-files.ts';
import { RespClient } from '../support/resp-client.ts';

const FILE_BYTES = 2048;

t.test('it warns, then refuses new data, and still opens, reads and deletes', async (t) => {
  const cluster = new Cluster({ nodes: ['a'], options: { replicas: 1 } });
  const disk = cluster.disk('a');
  disk.limitTo(2 ** 43);
  disk.engineOptions = { fileBytesMax: FILE_BYTES, fileBytesMin: FILE_BYTES };
  await cluster.until(cluster.start('a'));
  await (await RespClient.connect(cluster, 'a')).lines('SET one 1', 'SET two 2');
  const growTo = async (files: number) => {
    await cluster.stop('a');
    await addColdFiles(disk.store, files - disk.dataFiles, FILE_BYTES);
    await cluster.until(cluster.start('a'));
    return (await cluster.status('a')).disk;
  };
  t.hasStrict(await growTo(52_000), { state: 'low', files: { max: 65_535 } });
  t.hasStrict(await growTo(65_530), { state: 'full' });
  const redis = await RespClient.connect(cluster, 'a');
  t.matchStrict(await redis.lines('SET new v', 'GET one', 'DEL two'), [
    /^-OOM .*out of data files/,
    '"1"',
    ':1',
  ]);
  t.strictSame(
    cluster.log.filter((line) => line.includes('storage failed')),
    [],
  );
});
