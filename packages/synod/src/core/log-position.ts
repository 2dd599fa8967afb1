import type { Index, Term } from './contract.ts'

/** An entry's place in the history of a log. */
export interface LogPosition {
  readonly index: Index
  readonly term: Term
}

/**
 * Whether a log that ends at `position` is more up to date than one that ends at `other`. The term counts first, because
 * a deposed leader may have a long log of entries that were never committed.
 */
export function isLaterPosition(position: LogPosition, other: LogPosition): boolean {
  return position.term === other.term ? position.index > other.index : position.term > other.term
}
