/** Port reservations of several processes that run at the same time. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import t from 'tap';
import { freeBasePort, isFree } from './ports.ts';

const LINUX_EPHEMERAL_MIN = 32_768;
const PROCESSES = 3;
const CLUSTERS = 30;
const NODES = 10;
const SINGLES = 60;

/** Prints its ports, including the HTTP ports of `kvd dev`, and holds them until its standard input closes. */
const PROGRAM = `
  import { freeBasePort, freePorts } from ${JSON.stringify(new URL('./ports.js', import.meta.url).href)};
  const bases = await Promise.all(Array.from({ length: ${CLUSTERS} }, () => freeBasePort(${NODES})));
  const ports = await freePorts(${SINGLES});
  for (const base of bases) for (let i = 0; i < ${NODES}; i++) ports.push(base + i, base + i + 1000);
  console.log(JSON.stringify(ports));
  process.stdin.resume();
`;

t.test('concurrent processes get distinct, usable ports below the ephemeral range', async (t) => {
  const children = Array.from({ length: PROCESSES }, () =>
    spawn(process.execPath, ['--input-type=module', '-e', PROGRAM], { stdio: ['pipe', 'pipe', 'inherit'] }),
  );
  t.teardown(() => {
    for (const child of children) child.kill();
  });
  const exits = Promise.all(children.map(async (child) => (await once(child, 'exit'))[0]));
  const lines = await Promise.all(children.map(({ stdout }) => once(createInterface(stdout), 'line')));
  const ports: number[] = lines.flatMap(([line]) => JSON.parse(line));

  t.equal(new Set(ports).size, PROCESSES * (2 * CLUSTERS * NODES + SINGLES), 'no port is assigned twice');
  t.equal(ports.filter((port) => port >= LINUX_EPHEMERAL_MIN).length, 0, 'no port is ephemeral');
  const taken = [];
  for (const port of ports) if (!(await isFree(port))) taken.push(port);
  t.strictSame(taken, [], 'a server can listen on each port');

  for (const child of children) child.stdin.end();
  t.strictSame(await exits, Array(PROCESSES).fill(0), 'a reservation does not keep its process alive');
});

t.test('a range that exceeds a block is refused', async (t) => {
  await t.rejects(freeBasePort(25), /cannot reserve 25 consecutive ports: the limit is 24/);
});
