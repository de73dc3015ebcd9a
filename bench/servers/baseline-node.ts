/**
 * The least that a store on Node's sockets has to do for a single get by a majority: it reads the request, asks one other process, once for
 * all requests since the last question, and writes the reply. It parses nothing, holds nothing and knows no time; the value is made from the key.
 *
 * A program: `floor-node.js OWN_ADDRESS OTHER_ADDRESS VALUE_BYTES`. It tells its parent when it listens, and ends with it.
 */
import { TcpNetwork } from '../../src/os/tcp-network.js';
import type { Connection, ConnectionHandler } from '../../src/ports/network.js';
import { indexOfKey, KEY_BYTES, STAMP_BYTES } from '../load/payload.js';

/** Between the processes: the answer is the same byte. No command begins with it. */
const QUESTION = Uint8Array.of(0);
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
/** Those that the question is about which is under way. One at a time makes the fewest messages. */
let asked: Get[] = [];

function handlerOf(onData: (bytes: Uint8Array) => void): ConnectionHandler {
  return { onData, onDrain() {}, onClose() {} };
}

/** A connection has one short request at a time, so each read is one. */
function onRequest(client: Connection, bytes: Uint8Array): void {
  if (bytes[0] === QUESTION[0]) {
    client.write(QUESTION);
    return;
  }
  const index = indexOfKey(bytes, bytes.length - LINE_END.length - KEY_BYTES);
  if (waiting.push({ client, index }) === 1 && asked.length === 0)
    setImmediate(other === undefined ? connectAndAsk : ask);
}

function connectAndAsk(): void {
  network.connect(otherAddress!, handlerOf(onAnswer), (connection) => {
    other = connection;
    ask();
  });
}

function ask(): void {
  asked = waiting;
  waiting = [];
  other!.write(QUESTION);
}

function onAnswer(): void {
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
