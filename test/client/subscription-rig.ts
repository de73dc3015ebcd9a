/** A consumer of the library's subscriptions. */
import type { KvClient, KvError, SubscribeOptions, SubscribeTarget } from '../../src/client/index.ts';

/** Reads a subscription in the background. `seen` gets `channel=value`, `pattern>channel=value`, each gap's reason, and the end. */
export async function listen(kv: KvClient, target: SubscribeTarget, options: SubscribeOptions = {}) {
  const seen: string[] = [];
  const subscription = await kv.subscribe(target, { onGap: (reason) => seen.push(reason), ...options });
  const read = async (): Promise<void> => {
    for await (const { patternText, channelText, valueText } of subscription)
      seen.push(`${patternText === null ? '' : `${patternText}>`}${channelText}=${valueText}`);
  };
  read().then(
    () => seen.push('ended'),
    (error: KvError) => seen.push(error.code),
  );
  return { seen, subscription };
}
