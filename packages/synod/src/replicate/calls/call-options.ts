/**
 * The options of commands, queries and subscriptions, on members and on clients. They are also checked at run time,
 * because a misspelled option must not be ignored: without its `key`, for example, a command could be applied twice.
 *
 * @module
 */
import { anyValue, checkOptions, oneOf, type Rule, type Rules } from '../../core/index.ts'
import type { SubscribeOptions } from '../streams/subscriptions.ts'

/** Options for a call that can be cancelled. */
export interface CallOptions {
  /** Stops the call from waiting. A command that is still queued is dropped, but one in flight may still be applied. */
  readonly signal?: AbortSignal
}

/** Options for a command. */
export interface CommandOptions extends CallOptions {
  /**
   * An idempotency key of 1 to 256 characters. Until `keyRetention` has passed, the same command with the same key is
   * not applied again, and gets the first call's result or rejection, from any process.
   */
  readonly key?: string | undefined
}

/** Options for a query, and for `Replicated.read`. */
export interface ReadOptions extends CallOptions {
  /**
   * With `linearizable` (the default), the state includes every command that completed on any member before the call.
   * With `local`, the read returns this member's state, which may be stale. After a restart, a local read waits until
   * the member has replayed its log.
   */
  readonly consistency?: 'linearizable' | 'local'
}

const aSignal: Rule = { expected: 'an AbortSignal', accepts: (value) => value instanceof AbortSignal }

// Each table lists the options that one kind of call accepts. `anyValue` only makes the name known. The values of `key`
// and `after` are checked later, by the code that uses them.
export const commandRules: Rules<CommandOptions> = { key: anyValue, signal: aSignal }
export const queryRules: Rules<ReadOptions> = { consistency: oneOf('linearizable', 'local'), signal: aSignal }
export const subscribeRules: Rules<SubscribeOptions> = { after: anyValue, signal: aSignal }

/**
 * Throws a `TypeError` if `options` breaks the `rules`. `name` is the name of the call, for the message. A caller may
 * pass an `AbortController` as the options, since it has a `signal`. That is not checked, so that its method `abort`
 * does not count as an unknown option.
 */
export function checkCall(name: string, options: object | undefined, rules: Readonly<Record<string, Rule>>): void {
  if (options !== undefined && !(options instanceof AbortController)) checkOptions(name, options, rules)
}
