import type { ApplyContext } from './storage.ts'

/**
 * Marks a command that is proposed while the members' libraries are known to behave differently. The storage then
 * rejects it if its result would differ. The mark is in the log, so a replay has the same outcome, and it is white
 * space, so earlier releases can read the command.
 */
export function withDialectsMark(text: string): string {
  return `${text}\t`
}

/** Passes a command's mark on to its context. */
export function withDialectsOf(text: string, context: ApplyContext<unknown>): ApplyContext<unknown> {
  return text.endsWith('\t') ? Object.assign(context, { isAmongDialects: true }) : context
}

export function isAmongDialects(context: object): boolean {
  return 'isAmongDialects' in context
}
