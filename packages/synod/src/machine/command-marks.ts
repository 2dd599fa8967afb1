/**
 * A strict command may contain rich values, and so may its result and effects. It is also rejected for mistakes in
 * `apply` that earlier releases let pass. The text of each command says which rules it follows, so an old log replays as
 * it did, and all members apply the same rules at each index.
 *
 * @module
 */
import type { CommandContext } from './storage.ts'
import { isRichText } from './values.ts'

/** Marks a result of `encodeValue` as strict. A plain command gets a leading space, so it remains JSON. */
export function asStrict(text: string): string {
  return isRichText(text) ? text : ` ${text}`
}

export function isStrict(text: string): boolean {
  return text.startsWith(' ') || isRichText(text)
}

/** Marks the context of a command that is not strict. Only version 0 has such commands, and its `apply` gets no context. */
export function asLenient(context: CommandContext<unknown>): CommandContext<unknown> {
  return Object.assign(context, { isLenient: true })
}

export function isLenient(context: CommandContext<unknown>): boolean {
  return 'isLenient' in context
}

/**
 * Marks a command that is proposed while the members' libraries are known to behave differently. The storage then
 * rejects it if its result would differ. The mark is in the log, so a replay has the same outcome, and it is white
 * space, so earlier releases can read the command.
 */
export function withDialectsMark(text: string): string {
  return `${text}\t`
}

/** Passes a command's mark on to its context. */
export function withDialectsOf(text: string, context: CommandContext<unknown>): CommandContext<unknown> {
  return text.endsWith('\t') ? Object.assign(context, { isAmongDialects: true }) : context
}

export function isAmongDialects(context: object): boolean {
  return 'isAmongDialects' in context
}
