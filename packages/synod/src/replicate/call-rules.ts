/**
 * The options of each kind of call, for members and clients. A misspelled `key` or `after` must not be ignored.
 *
 * @module
 */
import { anyValue, oneOf, type Rule, type Rules } from '../core/index.ts'
import type { CommandOptions, ReadOptions } from './calls.ts'
import type { SubscribeOptions } from './subscriptions.ts'

const aSignal: Rule = { expected: 'an AbortSignal', accepts: (value) => value instanceof AbortSignal }

export const commandRules: Rules<CommandOptions> = { key: anyValue, signal: aSignal }
export const queryRules: Rules<ReadOptions> = { consistency: oneOf('linearizable', 'local'), signal: aSignal }
export const subscribeRules: Rules<SubscribeOptions> = { after: anyValue, signal: aSignal }
