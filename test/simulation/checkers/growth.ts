/**
 * Nothing grows without bound: no queue, no table and no timer of a node ever holds more than the load explains, and when
 * the load has gone everything is as empty again as it was before.
 */

export type Gauges = Readonly<Record<string, number>>;

/** How full the tables of one node were at a moment. */
export interface GaugeSample {
  readonly atMs: number;
  readonly node: string;
  readonly gauges: Gauges;
}

export interface Growth {
  /** Before the clients came: what a node needs for itself. */
  readonly before: readonly GaugeSample[];
  /** Every second while the clients worked and things went wrong. */
  readonly during: readonly GaugeSample[];
  /** When all have left, and some time has passed. Growth lasts if all samples of a node show it. */
  readonly after: readonly GaugeSample[];
  /** The most that the load explains, for each gauge. */
  readonly limits: Gauges;
  /** How much more than before there may be afterwards, for each gauge; none by default. */
  readonly slack: Gauges;
}

/** @returns a sentence for each gauge of each node that was over its limit, or that did not go back. */
export function findGrowth(growth: Growth): string[] {
  const { before, during, after, limits } = growth;
  const highest = new Map<string, string>();
  const most = new Map<string, number>();
  for (const { atMs, node, gauges } of [...before, ...during, ...after]) {
    for (const [name, value] of Object.entries(gauges)) {
      const limit = limits[name];
      const id = `${node} ${name}`;
      if (limit === undefined) highest.set(id, `the gauge ${name} has no limit`);
      else if (value > Math.max(limit, most.get(id) ?? 0)) {
        most.set(id, value);
        const told = `${name} of ${node} was ${value} at ${Math.round(atMs)} ms, and the load explains ${limit}`;
        highest.set(id, told);
      }
    }
  }
  return [...highest.values(), ...findLasting(growth)];
}

export function findLasting({ before, after, slack }: Growth): string[] {
  return [...new Set(after.map(({ node }) => node))].flatMap((node) => {
    const first = before.find((sample) => sample.node === node)?.gauges ?? {};
    const last = after.filter((sample) => sample.node === node);
    return Object.keys(last[0]!.gauges).flatMap((name) => {
      const level = first[name] ?? 0;
      const value = Math.min(...last.map(({ gauges }) => gauges[name]!));
      if (value <= level + (slack[name] ?? 0)) return [];
      return [`${name} of ${node} was ${level} before the load, and ${value} after it`];
    });
  });
}
