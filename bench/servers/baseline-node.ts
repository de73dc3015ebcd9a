/**
 * The minimum work for an unpipelined majority get on Node's sockets: read the request, query one peer for all waiting requests
 * together, and write the reply. It parses and stores nothing, and derives the value from the key.
 *
 * Usage: `baseline-node.js OWN_ADDRESS PEER_ADDRESS VALUE_BYTES`. It notifies its parent once it listens, and exits with it.
 */
import { TcpNetwork } from '../../src/os/tcp-network.ts';
import type { Connection, ConnectionHandler } from '../../src/ports/network.ts';
import { indexOfKey, KEY_BYTES, STAMP_BYTES } from '../load/payload.ts';

/** The peer echoes this byte. No Redis command begins with it. */
const QUERY = Uint8Array.of(0);
const LINE_END = '\r\n';

interface Get {
  readonly client: Connection;
  readonly index: number;
}

const [ownAddress, otherAddress, size] = process.argv.slice(2);
const valueBytes = Number(size);
const head = `$${valueBytes}${LINE_END}`;
const network = new TcpNetwork();
let reply = Buffer.from(head + ' '.repeat(valueBytes) + LINE_END);
let other: Connection | undefined;
let waiting: Get[] = [];
/** The gets that the query in flight covers. One query at a time needs the fewest messages. */
let asked: Get[] = [];

function handlerOf(onData: (bytes: Uint8Array) => void): ConnectionHandler {
  return { onData, onDrain() {}, onClose() {} };
}

/** A connection has one short request in flight, so each chunk is one request. */
function onRequest(client: Connection, bytes: Uint8Array): void {
  if (bytes[0] === QUERY[0]) {
    client.write(QUERY);
    return;
  }
  const index = indexOfKey(bytes, bytes.length - LINE_END.length - KEY_BYTES);
  if (waiting.push({ client, index }) === 1 && asked.length === 0)
    setImmediate(other === undefined ? connectAndAsk : ask);
}

function connectAndAsk(): void {
  network.connect(otherAddress!, handlerOf(onResponse), (connection) => {
    other = connection;
    ask();
  });
}

function ask(): void {
  asked = waiting;
  waiting = [];
  other!.write(QUERY);
}

function onResponse(): void {
  for (const get of asked) answer(get);
  asked = [];
  if (waiting.length > 0) setImmediate(ask);
}

function answer({ client, index }: Get): void {
  if (valueBytes >= STAMP_BYTES) reply.writeUInt32BE(index, head.length);
  if (!client.write(reply)) reply = Buffer.from(reply);
}

process.once('disconnect', () => process.exit());
await network.listen(ownAddress!, (client) => handlerOf((bytes) => onRequest(client, bytes)));
process.send!('listening');
