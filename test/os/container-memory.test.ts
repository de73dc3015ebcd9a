import t from 'tap';
import { containerMemoryLimit, ownShareOfContainer } from '../../src/os/container-memory.ts';

const GIB = 2 ** 30;
const V1 = '/sys/fs/cgroup/memory';
const V2 = '/sys/fs/cgroup';
const V1_NONE = '9223372036854771712';
const HYBRID = '5:cpu,cpuacct:/x\n4:memory:/docker/a\n0::/x\n';

const CASES: [
  name: string,
  cgroups: string | undefined,
  files: Record<string, string | number>,
  limit?: number,
][] = [
  ['no cgroups', undefined, {}],
  ['v2, in a container', '0::/\n', { [`${V2}/memory.max`]: GIB }, GIB],
  ['v2, no limit', '0::/a\n', { [`${V2}/a/memory.max`]: 'max' }],
  [
    'v2, limit on a parent',
    '0::/a/b\n',
    { [`${V2}/a/memory.max`]: GIB, [`${V2}/a/b/memory.max`]: 2 * GIB },
    GIB,
  ],
  ['v2, memory.high', '0::/\n', { [`${V2}/memory.max`]: 2 * GIB, [`${V2}/memory.high`]: GIB }, GIB],
  ['lxcfs, which reports the limit as the machine', '0::/\n', { [`${V2}/memory.max`]: 16 * GIB }, 16 * GIB],
  ['v2, limit above the machine', '0::/\n', { [`${V2}/memory.max`]: 64 * GIB }],
  ['v1, with the path of the host', HYBRID, { [`${V1}/memory.limit_in_bytes`]: GIB }, GIB],
  [
    'v1, on the host',
    HYBRID,
    { [`${V1}/memory.limit_in_bytes`]: V1_NONE, [`${V1}/docker/a/memory.limit_in_bytes`]: GIB },
    GIB,
  ],
  [
    'v1, limit on a parent that the container cannot see',
    HYBRID,
    {
      [`${V1}/memory.limit_in_bytes`]: V1_NONE,
      [`${V1}/memory.stat`]: `rss 1\nhierarchical_memory_limit ${GIB}\nswap 0`,
    },
    GIB,
  ],
  [
    'v1, soft limit only',
    HYBRID,
    { [`${V1}/memory.limit_in_bytes`]: V1_NONE, [`${V1}/memory.soft_limit_in_bytes`]: GIB },
  ],
];

for (const [name, cgroups, files, limit] of CASES) {
  t.test(name, async (t) => {
    const read = (path: string) =>
      path === '/proc/self/cgroup' ? cgroups : path in files ? `${files[path]}\n` : undefined;
    t.equal(containerMemoryLimit(read, 16 * GIB), limit);
  });
}

t.test('a reserve takes at most half of the container', async (t) => {
  t.strictSame(
    [0, GIB / 4, GIB].map((reserve) => ownShareOfContainer(reserve, GIB)! / GIB),
    [1, 0.75, 0.5],
  );
});
