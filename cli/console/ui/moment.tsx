/** A local time, with its date unless that is today. */

export function Moment({ atMs }: { atMs: number }) {
  const date = new Date(atMs);
  const isToday = date.toDateString() === new Date().toDateString();
  return (
    <time dateTime={date.toISOString()}>{isToday ? date.toLocaleTimeString() : date.toLocaleString()}</time>
  );
}
