/** Opens a kvcli session's Redis connection, with its TLS settings and its login. */
import type { Reply } from '../../src/wire/resp/reply-reader.ts';
import type { Session } from '../session.ts';
import { losslessText } from '../text/byte-encoding.ts';
import { openRedis, type RedisConnection } from './connection.ts';

/** The default timeout for a host's first reply. Equal to the client library's connect timeout. */
const CONNECT_TIMEOUT_MS = 3000;

/**
 * @param greeting the first command after the login. Without one, the login or a PING shows that the node responds.
 * @throws KvError, always definite; UsageError.
 */
export async function openSessionRedis(
  session: Session,
  {
    greeting,
    onPush = () => {},
  }: { greeting?: readonly string[] | undefined; onPush?: (push: Reply) => void } = {},
): Promise<{ connection: RedisConnection; reply: Reply }> {
  const { clock, signal, settings, hosts } = session;
  const { username = 'default', password, tls } = await session.access();
  // With a user name, AUTH also succeeds on a node that has no password yet.
  const login = password && ['AUTH', username, losslessText(await password())];
  const timeoutMs = settings.timeoutMs ?? CONNECT_TIMEOUT_MS;
  return openRedis(
    hosts,
    { login, greeting, timeoutMs },
    { network: session.network(tls), clock, signal, onPush },
  );
}
