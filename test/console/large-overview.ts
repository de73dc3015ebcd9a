/** The responses of a cluster of 100 members, which is too large to run in a test. */
import type { Page } from 'playwright-core';
import type { Overview, OverviewLinks, OverviewMember, TrafficSeries } from '../../src/base/overview.ts';

const NAMES = Array.from({ length: 100 }, (_, i) => `n${i + 1}`);
const DOWN = ['n17', 'n42', 'n43', 'n58', 'n71', 'n96'];
const GIB = 2 ** 30;

export const HOSTILE_ZONE = '<b>zone</b>\u202e';

/** `n9` reports few fields, `n80` is low on disk, and `n99` is leaving. */
function memberOf(name: string, i: number): OverviewMember {
  const known = {
    name,
    address: `10.0.0.${i + 1}:7400`,
    zone: i === 0 ? HOSTILE_ZONE : `zone-${'abc'[i % 3]}`,
    share: 0.01,
  };
  if (DOWN.includes(name)) return { ...known, state: 'down' };
  if (name === 'n9') return { ...known, state: 'serving', version: '0.8.0' };
  const isLow = name === 'n80';
  return {
    ...known,
    state: 'serving',
    ...(name === 'n99' && { change: 'is leaving' }),
    version: '0.5.0',
    uptimeMs: 86_400_000 + i * 3_600_000,
    dataBytes: 40 * GIB,
    disk: { freeBytes: (isLow ? 2 : 150 + i) * GIB, totalBytes: 500 * GIB, state: isLow ? 'low' : 'ok' },
    memory: { usedBytes: 3 * GIB, limitBytes: 8 * GIB, state: 'ok' },
    hints: { hints: 120 * i, replayed: 0, targets: [] },
    load: { requestsPerSecond: 1000 + i, errorsPerSecond: 0, p50Ms: 0.4, p99Ms: name === 'n64' ? 250 : 3 },
  };
}

/** @param real supplies the fields that do not depend on the size. */
export function largeOverview(real: Overview): Overview {
  const curve = (value: (i: number) => number): number[] => Array.from({ length: 90 }, (_, i) => value(i));
  const all: TrafficSeries = {
    requestsPerSecond: curve((i) => 90_000 + 9000 * Math.sin(i / 7)),
    errorsPerSecond: curve((i) => (i > 80 ? 4000 : 0)),
    p50Ms: curve(() => 0.4),
    p99Ms: curve((i) => (i > 80 ? 12 : 3) + Math.sin(i)),
  };
  const usage = curve((i) => i).map((i) => ({
    meanCpu: 0.4 + 0.04 * Math.sin(i / 7),
    busiest: { name: 'n64', cpu: i > 80 ? 1.1 : 0.6 },
    fullest: { name: 'n12', usedBytes: (3 + i / 30) * GIB, limitBytes: 8 * GIB },
  }));
  return {
    ...real,
    verdict: {
      level: 'unavailable',
      text: ['94 of 100 members serving', ...DOWN.map((name) => `${name}: down`)].join('; '),
    },
    conditions: DOWN.map((name) => ({
      name: 'member-down',
      severity: 'warning',
      members: [name],
      text: `${name} is down (connection refused): start it`,
      effect: 'its keys have one replica fewer',
      failsRequests: false,
      advice: 'start it',
    })),
    tolerates: 0,
    slotsUnavailable: 37,
    moves: { moves: null, wishes: ['n99 is leaving'] },
    members: NAMES.map(memberOf),
    traffic: { ...real.traffic, series: { ...real.traffic.series, all }, usage },
  };
}

/** The link from `n64` to `n88` is slow. */
export function largeLinks(): OverviewLinks {
  const matrix = (value: (from: string, to: string) => number) =>
    NAMES.map((from) =>
      NAMES.map((to) => (from === to || DOWN.includes(from) || DOWN.includes(to) ? null : value(from, to))),
    );
  return {
    names: NAMES,
    rttMs: matrix((from, to) => (from === 'n64' && to === 'n88' ? 340 : 0.3)),
    clockOffsetMs: matrix(() => 0),
  };
}

/** From its next load on, the page receives this overview instead of the node's. */
export async function fakeOverview(page: Page, overview: Overview): Promise<void> {
  const event = `event: overview\ndata: ${JSON.stringify(overview)}\n\n`;
  // A routed response cannot stay open, so the page gets a stream of its own. Comment lines keep it alive.
  await page.addInitScript(`{
      const real = fetch;
      const bytes = (text) => new TextEncoder().encode(text);
      const start = (stream) => {
        stream.enqueue(bytes(${JSON.stringify(event)}));
        setInterval(() => stream.desiredSize > 0 && stream.enqueue(bytes(':\\n\\n')), 1000);
      };
      window.fetch = async (url, init) =>
        url.endsWith('overview/events') ? new Response(new ReadableStream({ start })) : real(url, init);
    }`);
}
