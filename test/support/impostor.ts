/** A fake member that speaks the peer protocol, frame by frame. */
import { ownSupport } from '../../src/membership/config/feature-level.ts';
import { decodeBody, encodeBody } from '../../src/wire/body.ts';
import { HELLO } from '../../src/wire/message-type.ts';
import type { Cluster } from './cluster.ts';
import type { FrameClient } from './frame-client.ts';
import { rawFrame } from './wire.ts';

/** Takes the place of member `c`, which is down: says HELLO to `a` with its identity. */
export async function impostor(cluster: Cluster): Promise<FrameClient> {
  const identityKey = [...cluster.disk('c').content].find(([key]) => key.endsWith('identity'))!;
  const { id } = decodeBody(identityKey[1])!;
  const { clusterId, epoch } = await cluster.status('a');
  const client = cluster.client('a');
  const hello = { protocol: 1, role: 'peer', name: 'c', identity: id, clusterId, epoch, ...ownSupport({}) };
  await cluster.until(
    client.sendRaw(
      rawFrame({ type: HELLO, flags: 0, id: 1, key: new Uint8Array(0), body: encodeBody(hello) }),
    ),
  );
  await cluster.run(20);
  return client;
}
