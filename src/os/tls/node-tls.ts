/** Loads `node:tls` on first use, so that programs without TLS do not pay for it. The server bundle may not use `import()`. */
import { createRequire } from 'node:module';

type NodeTls = typeof import('node:tls');

export const TLS_VERSION_MIN = 'TLSv1.2';

let loaded: NodeTls | undefined;

export function nodeTls(): NodeTls {
  // Any absolute path can resolve a built-in module, and a CommonJS bundle has no `import.meta.url`.
  loaded ??= createRequire(process.execPath)('node:tls') as NodeTls;
  return loaded;
}
