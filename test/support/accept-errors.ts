/** What becomes of a listener when the system cannot take connections, as when the process may open no more files. */
import { Server } from 'node:net';
import type { Test } from 'tap';

/** Has the listener that `begin` starts meet several such errors: one without a handler would end the process. */
export async function meetAcceptErrors(t: Test, begin: () => Promise<unknown>): Promise<void> {
  const { listen } = Server.prototype;
  const servers: Server[] = [];
  Server.prototype.listen = function (this: Server, ...options: Parameters<typeof listen>) {
    servers.push(this);
    return listen.apply(this, options);
  } as typeof listen;
  t.teardown(() => Object.assign(Server.prototype, { listen }));
  await begin();
  for (let i = 0; i < 3; i++) t.doesNotThrow(() => servers[0]!.emit('error', new Error('accept EMFILE')));
}
