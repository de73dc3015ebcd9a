/** Locale-independent formatting of counts, sizes and percentages. */

/** 1234567 as `1,234,567`. */
export function formatCount(count: number): string {
  return String(Math.round(count)).replace(/\B(?=(\d{3})+$)/g, ',');
}

/** `1.2 of 2.1 million`, or `1,200 of 419,430`. */
export function formatCountOf(part: number, whole: number): string {
  const millions = (count: number) => (count / 1e6).toFixed(1);
  if (part >= 1e6 && whole >= 1e6) return `${millions(part)} of ${millions(whole)} million`;
  return `${formatCount(part)} of ${whole >= 1e6 ? `${millions(whole)} million` : formatCount(whole)}`;
}

/** Formats with a binary unit: `512 B`, `84.1 MiB`. */
export function formatBytes(bytes: number): string {
  let amount = bytes;
  for (const unit of ['B', 'KiB', 'MiB', 'GiB']) {
    if (amount < 1024 || unit === 'GiB') return `${unit === 'B' ? amount : amount.toFixed(1)} ${unit}`;
    amount /= 1024;
  }
  return `${bytes} B`;
}

/** 0.2037 as `20.4 %`. */
export function formatShare(share: number): string {
  return `${(share * 100).toFixed(1)} %`;
}

/** `1 node`, `2 nodes`. */
export function plural(count: number, one: string, many = `${one}s`): string {
  return `${formatCount(count)} ${count === 1 ? one : many}`;
}

const UNITS: Readonly<Record<string, number>> = {
  '': 1,
  k: 1e3,
  m: 1e6,
  g: 1e9,
  t: 1e12,
  ki: 2 ** 10,
  mi: 2 ** 20,
  gi: 2 ** 30,
  ti: 2 ** 40,
};

/** Parses `20MB`, `20 MB/s` or `1.5GiB` to bytes. Returns undefined for invalid text. */
export function parseBytes(text: string): number | undefined {
  const [, amount, unit] = /^(\d+(?:\.\d+)?) ?([kmgt]i?|)b?(?:\/s)?$/i.exec(text) ?? [];
  return amount === undefined ? undefined : Math.round(Number(amount) * UNITS[unit!.toLowerCase()]!);
}
