const SIZE_DEFAULT = 4;

/** The number of threads on which Node.js runs file operations and name lookups. */
export function threadPoolSize(): number {
  const size = Number.parseInt(process.env.UV_THREADPOOL_SIZE ?? `${SIZE_DEFAULT}`, 10);
  return size > 0 ? size : 1;
}
