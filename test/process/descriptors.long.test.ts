/** A real node whose clients and data files together need more file descriptors than it may have. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { addColdFiles, filesOfNode } from '../support/cold-files.ts';
import { freePorts, HOST } from './ports.ts';
import { run, startProgram, until } from './program.ts';

const FILES = 1024;
const directory = t.testdir();

async function paddedNode(t: Test, coldFiles: number) {
  const [[port], data] = [await freePorts(1), `${directory}/${coldFiles}`];
  const args = `--name n1 --listen ${HOST}:${port} --data ${data} --founder-wait 0 --replicas 1`.split(' ');
  const start = async () => {
    const node = startProgram(t, 'kvd', args, { files: FILES });
    await node.says(/serves on/);
    return node;
  };
  const open = async (): Promise<Socket> => {
    const socket = connect(port!, HOST).on('error', () => {});
    t.teardown(() => socket.destroy());
    await once(socket, 'connect');
    return socket;
  };
  const first = await start();
  await ask(await open(), 'SET old v');
  first.kill('SIGTERM');
  await first.ended();
  await addColdFiles(filesOfNode(data), coldFiles);
  return {
    node: await start(),
    open,
    status: () => run(t, 'kvcli', ['--host', `${HOST}:${port}`, 'status']),
  };
}

function ask(socket: Socket, line: string): Promise<string> {
  return new Promise((resolve) => {
    socket.once('data', (bytes) => resolve(bytes.toString().trim())).once('close', () => resolve('closed'));
    socket.write(`${line}\r\n`);
  });
}

t.test('clients are refused before they take the descriptors that the store needs', async (t) => {
  const { node, open } = await paddedNode(t, 400);
  const [first, replies] = [await open(), [] as string[]];
  for (let i = 0; i < 700; i++) replies.push(await ask(await open(), 'PING'));
  const served = replies.filter((reply) => reply === '+PONG').length;
  t.ok(served > 400 && served < FILES - 400, `${served} clients`);
  // The node reads its memory use in this time.
  await delay(1500);
  t.equal(await ask(first, 'SET new v'), '+OK');
  t.equal(node.exit, undefined);
});

t.test('a store that fills the descriptors refuses new data, and serves reads and deletes', async (t) => {
  const { node, open, status } = await paddedNode(t, 880);
  const socket = await open();
  await until('it warns', () => node.stderr.includes('near its limit on data files'));
  t.matchStrict(await ask(socket, 'SET new v'), /^-OOM .*out of data files; raise the open file limit/);
  t.strictSame([await ask(socket, 'EXISTS old'), await ask(socket, 'DEL old')], [':1', ':1']);
  t.matchStrict(`${(await status()).stdout}`, /88\d of at most \d+ data files; refusing new data/);
});
