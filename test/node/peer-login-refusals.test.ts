/** What each side of a peer login refuses. The other side is played by hand. */
import t from 'tap';
import { ownSupport } from '../../src/membership/config/feature-level.ts';
import { CONFIG_PULL, JOIN } from '../../src/membership/rpcs.ts';
import type { NodeOptions } from '../../src/node/options.ts';
import type { Connection } from '../../src/ports/network.ts';
import { type Body, decodeBody, writeBody } from '../../src/wire/body.ts';
import { writeError } from '../../src/wire/error-message.ts';
import type { Frame } from '../../src/wire/frame.ts';
import { FrameConnection } from '../../src/wire/frame-connection.ts';
import * as type from '../../src/wire/message-type.ts';
import { Flusher, type Outbox } from '../../src/wire/outbox.ts';
import { type Challenge, type Party, transcriptBytes } from '../../src/wire/peer-login-messages.ts';
import { addressOf, Cluster } from '../support/cluster.ts';
import { type Answer, brief, type FrameClient } from '../support/frame-client.ts';
import {
  challengeOf,
  logInAsPeer,
  OTHER_SECRET,
  proofOf,
  SECRET,
  sendChallenge,
} from '../support/peer-login.ts';

const { HELLO, PEER_CHALLENGE, PEER_PROOF, RESULT, RING, STATUS, WELCOME } = type;
const bytes = (text: string) => new TextEncoder().encode(text);
const CREDENTIALS = { clusterSecrets: [bytes(SECRET)], passwords: [] };
const WELCOMED = `type ${WELCOME}?`;

/** Member `a` runs and member `b` is down, so that a test can take its place. */
async function setUp(options: Partial<NodeOptions> = {}) {
  const cluster = await Cluster.formed({ nodes: ['a', 'b'], credentials: CREDENTIALS, options });
  const ring = ((await cluster.until(cluster.client('a').call(RING, {}))) as { body: Body }).body;
  const member = (ring.members as { name: string; identity: string; address: string }[])[1]!;
  cluster.crash('b');
  await cluster.run(100);
  const { name, identity, address } = member;
  const common = { protocol: 1, clusterId: ring.clusterId, epoch: ring.epoch, identity, ...ownSupport({}) };
  return {
    cluster,
    identity,
    hello: { ...common, role: 'peer', name, address, to: 'a' },
    welcome: { ...common, node: name },
    join: { member, ...ownSupport({}) },
    challenge: (fields: Partial<Challenge> = {}) => challengeOf({ name, identity, to: 'a', ...fields }),
    /** Runs a conversation with `a` on a new connection, and resolves with the last reply. */
    talk: async (conversation: (client: FrameClient) => Promise<Answer>): Promise<string> => {
      const client = cluster.client('a');
      const answer = await cluster.until(conversation(client));
      client.close();
      await cluster.run(10);
      return brief(answer);
    },
  };
}

t.test('the acceptor checks the proof', async (t) => {
  const { cluster, challenge, talk } = await setUp();
  const dialler = challenge();
  /** Sends the proofs that `make` returns. */
  const prove = (make: (acceptor: Party) => unknown) =>
    talk(async (client) => client.call(PEER_PROOF, { proofs: make(await sendChallenge(client, dialler)) }));
  const right = (acceptor: Party) => proofOf(SECRET, 'dialler', dialler, acceptor);

  let recorded: Uint8Array[] = [];
  const record = (acceptor: Party) => {
    recorded = [right(acceptor)];
    return recorded;
  };
  t.equal(await prove(record), 'result');
  t.equal(await prove(() => recorded), 'AUTH_FAILED!', 'replayed');
  t.equal(await prove((a) => [proofOf(OTHER_SECRET, 'dialler', dialler, a)]), 'AUTH_FAILED!', 'wrong secret');
  t.equal(await prove((a) => [proofOf(SECRET, 'acceptor', dialler, a)]), 'AUTH_FAILED!', 'other direction');
  t.equal(
    await prove((a) => [proofOf(SECRET, 'dialler', dialler, a, bytes('tls'))]),
    'AUTH_FAILED!',
    'other channel',
  );
  const nonce = new Uint8Array(32);
  for (const change of [{ name: 'c' }, { identity: 'x' }, { nonce }, { to: '' }, { purpose: STATUS }]) {
    const relayed = (a: Party) => [proofOf(SECRET, 'dialler', { ...dialler, ...change }, a)];
    t.equal(await prove(relayed), 'AUTH_FAILED!', `made with another ${Object.keys(change)} of the dialler`);
  }
  for (const change of [{ name: 'c' }, { identity: 'x' }])
    t.equal(
      await prove((a) => [right({ ...a, ...change })]),
      'AUTH_FAILED!',
      `another acceptor ${Object.keys(change)}`,
    );
  t.equal(await prove((a) => [nonce, nonce, right(a)]), 'AUTH_FAILED!', 'three guesses');
  for (const proofs of [undefined, [], ['text'], [new Uint8Array(0)], 7])
    t.equal(await prove(() => proofs), 'AUTH_FAILED!', 'malformed');

  const client = cluster.client('a');
  const reply = await cluster.until(sendChallenge(client, dialler));
  t.strictSame(Object.keys(reply), ['name', 'identity', 'nonce'], 'nothing from the secret before the proof');
  t.strictSame(await cluster.until(client.call(PEER_PROOF, { proofs: [right(reply)] })), {
    kind: 'result',
    body: { proofs: [proofOf(SECRET, 'acceptor', dialler, reply)] },
  });
});

t.test('a transcript cannot be reinterpreted by moving a field boundary', async (t) => {
  const acceptor = challengeOf({ name: 'a', identity: '1', to: '' });
  const of = (name: string, identity: string) =>
    transcriptBytes('dialler', {
      dialler: { ...acceptor, name, identity },
      acceptor,
      channelBinding: undefined,
    });
  t.strictNotSame(of('n1', '23'), of('n12', '3'));
});

t.test('the acceptor checks the challenge and the order of the messages', async (t) => {
  const { cluster, challenge, hello, talk } = await setUp();
  const send = (body: Body) => talk((client) => client.call(PEER_CHALLENGE, body));
  t.equal(await send(challenge({ to: 'c' })), 'NOT_A_MEMBER!', 'meant for another node');
  t.equal(await send(challenge({ to: 'c', purpose: RING })), 'NOT_A_MEMBER!');
  t.equal(await send(challenge({ to: '' })), 'NOT_A_MEMBER!', 'a link to anyone');
  t.equal(await send(challenge({ nonce: new Uint8Array(4) })), 'PROTOCOL!');
  t.equal(await send({}), 'PROTOCOL!');
  t.equal(await talk((client) => client.call(PEER_PROOF, { proofs: [] })), 'PROTOCOL!');
  const afterChallenge = (next: number, body: Body) =>
    talk(async (client) => {
      await sendChallenge(client, challenge());
      return client.call(next, body);
    });
  t.equal(await afterChallenge(HELLO, hello), 'AUTH_REQUIRED!', 'the proof is skipped');
  t.equal(await afterChallenge(PEER_CHALLENGE, challenge()), 'PROTOCOL!');

  const client = cluster.client('a');
  await cluster.until(logInAsPeer(client, OTHER_SECRET, challenge()));
  await cluster.run(10);
  t.equal(client.connection, undefined, 'a connection gets one guess');
  await cluster.until(sendChallenge(client, challenge()));
  await cluster.run(25_000);
  t.equal(client.connection, undefined, 'an unfinished handshake is closed');
});

t.test('only what was proved may follow', async (t) => {
  const { challenge, hello, join, talk } = await setUp();
  const after = (fields: Partial<Challenge>, next: number, body: Body) =>
    talk(async (client) => {
      t.equal(brief(await logInAsPeer(client, SECRET, challenge(fields))), 'result');
      return client.call(next, body);
    });
  t.equal(await after({}, HELLO, hello), WELCOMED);
  t.equal(await after({ purpose: JOIN.type, to: '' }, JOIN.type, join), 'result');
  t.equal(await after({ name: 'c' }, HELLO, hello), 'AUTH_FAILED!');
  t.equal(await after({ identity: 'x' }, HELLO, hello), 'AUTH_FAILED!');
  t.equal(await after({}, HELLO, { ...hello, to: 'c' }), 'AUTH_FAILED!');
  t.equal(await after({ purpose: JOIN.type, name: 'c' }, JOIN.type, join), 'AUTH_FAILED!');
  t.equal(await after({ purpose: JOIN.type, identity: 'x' }, JOIN.type, join), 'AUTH_FAILED!');
  for (const purpose of [STATUS, JOIN.type]) t.equal(await after({ purpose }, HELLO, hello), 'AUTH_FAILED!');
  t.equal(await after({ purpose: STATUS }, JOIN.type, join), 'AUTH_FAILED!');
  for (const next of [JOIN.type, STATUS])
    t.equal(await after({}, next, join), 'PROTOCOL!', 'after a login for a link');
  t.equal(await after({ purpose: STATUS }, type.SCAN, {}), 'PERMISSION_DENIED!');
});

t.test('a client is no peer, and its HELLO has no effect', async (t) => {
  const { cluster, hello, join, talk } = await setUp();
  const from = cluster.log.length;
  let dials = 0;
  await cluster.network.host('x').listen(addressOf('x'), () => {
    dials++;
    return { onData() {}, onDrain() {}, onClose() {} };
  });
  const asClient = (next: number, body: Body) =>
    talk(async (client) => {
      t.equal(
        brief(await client.call(HELLO, { protocol: 1, role: 'client', fieldTtls: true, password: 'any' })),
        WELCOMED,
      );
      return client.call(next, body);
    });
  t.equal(await asClient(HELLO, hello), 'AUTH_REQUIRED!');
  t.equal(await asClient(JOIN.type, join), 'AUTH_REQUIRED!');
  t.equal(await asClient(CONFIG_PULL.type, {}), 'UNKNOWN_TYPE!');
  const newer = { ...hello, name: 'x', address: addressOf('x'), epoch: 99 };
  t.equal(await asClient(HELLO, newer), 'AUTH_REQUIRED!');
  t.equal(await asClient(HELLO, { ...hello, epoch: 99, toIdentity: 'new' }), 'AUTH_REQUIRED!');
  await cluster.run(5000);
  t.equal(dials, 0, 'no configuration is fetched from the sender');
  t.strictSame(
    cluster.log.slice(from).filter((line) => /configuration exchange|peer connected/.test(line)),
    [],
  );
});

t.test('a non-member cannot make a single node leave its cluster', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'], credentials: CREDENTIALS });
  const hello = {
    protocol: 1,
    role: 'peer',
    name: 'x',
    clusterId: 'other',
    address: addressOf('x'),
    to: 'a',
  };
  t.equal(brief(await cluster.until(cluster.client('a').call(HELLO, hello))), 'AUTH_REQUIRED!');
  await cluster.run(100);
  t.equal(brief(await cluster.until(cluster.client('a').set('k', 'v'))), 'done');
});

t.test('a challenge does not get a client into the reserve of connections', async (t) => {
  const { cluster, challenge, talk } = await setUp({ clientsMax: 16 });
  for (let i = 0; i < 15; i++) await cluster.until(cluster.client('a').connect());
  const outcome = await talk(async (client) => {
    await sendChallenge(client, challenge());
    return client.get('k');
  });
  t.equal(outcome, 'BUSY!');
});

type Script = (frame: { type: number; id: number; body: Body }, outbox: Outbox) => void;

/** Answers the dials of `a` at the address of `b` for a while. Resolves with the types that `a` sent, and whether it linked. */
async function answerDials(cluster: Cluster, script: Script) {
  const received = new Set<string>();
  const connections: Connection[] = [];
  const from = cluster.log.length;
  const listener = await cluster.network.host('b').listen(addressOf('b'), (connection) => {
    const onFrame = (frame: Frame): void => {
      received.add(type.typeName(frame.type));
      script({ type: frame.type, id: frame.id, body: decodeBody(frame.body()) ?? {} }, channel.outbox);
    };
    const channel = new FrameConnection(connection, new Flusher(cluster.clock), { onFrame, onClosed() {} });
    connections.push(connection);
    return channel;
  });
  await cluster.run(1500);
  await listener.close();
  for (const connection of connections) connection.destroy();
  await cluster.run(10);
  return {
    received: [...received],
    hasLinked: cluster.log.slice(from).some((line) => line.includes('peer connected')),
  };
}

t.test('the dialler checks the acceptor', async (t) => {
  const { cluster, identity, welcome } = await setUp({ authOptional: true });
  const honest: Party = { name: 'b', identity, nonce: new Uint8Array(32) };
  type OnProof = (dialler: Challenge, theirs: Body, outbox: Outbox, id: number) => void;
  const acceptAs = (acceptor: Party, onProof: OnProof) => {
    let dialler: Challenge;
    return answerDials(cluster, ({ type, id, body }, outbox) => {
      if (type === PEER_CHALLENGE) {
        dialler = body as Challenge;
        writeBody(outbox, RESULT, id, acceptor);
      } else if (type === PEER_PROOF) onProof(dialler, body, outbox, id);
      else if (type === HELLO) writeBody(outbox, WELCOME, id, welcome);
    });
  };
  let recorded: Body = {};
  const proving =
    (secret: string, acceptor: Party): OnProof =>
    (dialler, _, outbox, id) => {
      recorded = { proofs: [proofOf(secret, 'acceptor', dialler, acceptor)] };
      writeBody(outbox, RESULT, id, recorded);
    };
  const stoppedAtProof = { received: ['PEER_CHALLENGE', 'PEER_PROOF'], hasLinked: false };

  t.equal((await acceptAs(honest, proving(SECRET, honest))).hasLinked, true);
  const replaying: OnProof = (_, __, outbox, id) => writeBody(outbox, RESULT, id, recorded);
  t.strictSame(await acceptAs(honest, replaying), stoppedAtProof, 'replayed');
  t.strictSame(await acceptAs(honest, proving(OTHER_SECRET, honest)), stoppedAtProof, 'wrong secret');
  const reflecting: OnProof = (_, theirs, outbox, id) => writeBody(outbox, RESULT, id, theirs);
  t.strictSame(await acceptAs(honest, reflecting), stoppedAtProof, 'reflected');
  const skipping: OnProof = (_, __, outbox) => writeBody(outbox, WELCOME, 0, welcome);
  t.strictSame(await acceptAs(honest, skipping), stoppedAtProof, 'WELCOME in place of a proof');
  const backingOut: OnProof = (_, __, outbox, id) => writeError(outbox, id, 'UNKNOWN_TYPE', '', true);
  t.strictSame(await acceptAs(honest, backingOut), stoppedAtProof, 'no secret after all');

  const otherName = { ...honest, name: 'c' };
  t.strictSame(await acceptAs(otherName, proving(SECRET, otherName)), {
    received: ['PEER_CHALLENGE'],
    hasLinked: false,
  });
  const otherIdentity = { ...honest, identity: 'x' };
  t.strictSame(await acceptAs(otherIdentity, proving(SECRET, otherIdentity)), {
    received: ['PEER_CHALLENGE', 'PEER_PROOF', 'HELLO'],
    hasLinked: false,
  });
});

t.test('a request for the configuration names its target, so that its login cannot be relayed', async (t) => {
  const { cluster, challenge, hello } = await setUp();
  const targets = new Set<unknown>();
  const listening = answerDials(cluster, ({ body }) => {
    if (body.purpose === RING) targets.add(body.to);
  });
  const newcomer = cluster.client('a');
  void logInAsPeer(newcomer, SECRET, challenge({ name: 'c' })).then(() =>
    newcomer.call(HELLO, { ...hello, name: 'c', epoch: 99 }),
  );
  await listening;
  t.strictSame([...targets], ['c']);
});

t.test('a node without a secret starts with HELLO, and does not know the login', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a', 'b'] });
  cluster.crash('b');
  t.strictSame((await answerDials(cluster, () => {})).received, ['HELLO']);
  const challenge = challengeOf({ name: 'b', identity: '1', to: 'a' });
  t.equal(brief(await cluster.until(cluster.client('a').call(PEER_CHALLENGE, challenge))), 'UNKNOWN_TYPE!');
});

t.test('a login fails if its two ends are in different TLS sessions', async (t) => {
  const joinWith = (bindingOf: (name: string) => string) => {
    const cluster = new Cluster({ nodes: ['a', 'b'], credentials: CREDENTIALS });
    const host = cluster.network.host.bind(cluster.network);
    cluster.network.host = (name) => {
      const network = host(name);
      const bound = (connection: Connection) =>
        Object.assign(connection, { channelBinding: bytes(bindingOf(name)) });
      return {
        listen: (address, accept) => network.listen(address, (connection) => accept(bound(connection))),
        connect: (address, handler, onConnect, bounds) =>
          network.connect(address, handler, (connection) => onConnect(bound(connection)), bounds),
      };
    };
    return cluster.until(cluster.start('a').then(() => cluster.start('b')));
  };
  await t.resolves(joinWith(() => 'one session'));
  await t.rejects(
    joinWith((name) => `session of ${name}`),
    { code: 'AUTH_FAILED' },
  );
});
