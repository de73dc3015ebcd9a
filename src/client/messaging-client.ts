/** The client's methods for pub/sub and Lua scripts. */
import type { BytesLike } from '../base/bytes.ts';
import type { Clock } from '../ports/clock.ts';
import type { Random } from '../ports/random.ts';
import { CollectionClient } from './collection-client.ts';
import type { Dispatcher } from './dispatcher.ts';
import type { ExpiryWarning } from './expiry-warning.ts';
import { publishRequest, type SubscribeTarget, subscriptionSpec } from './messaging/pubsub-requests.ts';
import { Script, type ScriptPorts, type ScriptReply } from './messaging/script.ts';
import { type Subscription, SubscriptionStream } from './messaging/subscription.ts';
import type { EvalOptions, ScriptOptions, SubscribeOptions } from './options/messaging-options.ts';
import type { OperationOptions } from './options/options.ts';
import type { CommandBufferReply } from './requests/command-reply.ts';
import type { Settings } from './transport/settings.ts';
import { Watches } from './watch/watches.ts';

export class MessagingClient extends CollectionClient {
  /** They have a connection of their own, because watches would wait behind a flood of messages. */
  protected readonly subscriptions: Watches;
  readonly #scriptPorts: ScriptPorts;

  protected constructor(
    dispatcher: Dispatcher,
    clock: Clock,
    random: Random,
    settings: Settings,
    expiryWarning: ExpiryWarning,
  ) {
    super(dispatcher, clock, random, settings, expiryWarning);
    this.subscriptions = new Watches(clock, random);
    this.#scriptPorts = { dispatcher };
  }

  /**
   * Sends a message to the channel's subscribers on all nodes, including Redis clients, and resolves with their number.
   * It arrives at most once. A client's messages arrive in the order of the calls, unless one fails or is retried.
   */
  publish(channel: BytesLike, message: BytesLike, options: OperationOptions = {}): Promise<number> {
    return this.runRequest(() => publishRequest(channel, message, { options, timeoutMs: this.timeoutMs }));
  }

  /**
   * Subscribes to channels or patterns, and resolves once every responding node knows. The subscription continues on
   * another node if its node fails, and then calls `onGap`.
   *
   * `for await (const { channelText, valueText } of await kv.subscribe({ patterns: ['orders:*'] })) …`
   *
   * @throws KvError for invalid arguments. It and the loop also throw what the loop of {@link watch} does.
   */
  async subscribe(target: SubscribeTarget, options: SubscribeOptions = {}): Promise<Subscription> {
    return new SubscriptionStream(subscriptionSpec(target, options), this.subscriptions).activate();
  }

  /**
   * Runs a Lua script as a transaction in the client's database, and resolves with its reply, with strings as text. `T` is
   * not checked. Unless the script is `readOnly`, it is never resent after an indeterminate outcome.
   *
   * `await kv.eval("return redis.call('INCRBY', KEYS[1], ARGV[1])", { keys: ['visits'], args: [2] })`
   *
   * @throws KvError `SCRIPT_FAILED` if the script does not compile, exceeds a limit, or raises or returns an error. Writes
   *   before an error take effect, so that error is not `definite`.
   */
  async eval<T = ScriptReply>(source: BytesLike, options: EvalOptions = {}): Promise<T> {
    return this.script<T>(source).run(options);
  }

  /** Like {@link eval}, but returns strings as bytes. */
  async evalBuffer(source: BytesLike, options: EvalOptions = {}): Promise<CommandBufferReply> {
    return this.script(source).runBuffer(options);
  }

  /**
   * A script to run repeatedly. After its first run it sends only its SHA-1, and the source again if the nodes have lost it.
   *
   * @throws KvError at once for invalid arguments.
   */
  script<T = ScriptReply>(source: BytesLike, options: ScriptOptions = {}): Script<T> {
    return new Script(source, options, this.#scriptPorts);
  }
}
