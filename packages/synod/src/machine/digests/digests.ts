/**
 * Members detect divergence by comparing _digests_, which are checksums of their states after the same log entry. Each
 * member computes its own and reports it through the log. This file says what a digest holds, and how two are compared.
 *
 * @module
 */
import { extraSumsDiffer, type ExtraSums } from './extra-sums.ts'
import type { Digest } from '../log/operations.ts'

/**
 * A digest that this member has computed. It inherits the `index` of the log entry, and the main checksum, `sum`. For a
 * plain state, that is the checksum of its snapshot, whose size is `length`. Collections and SQLite keep a checksum of
 * their rows up to date instead, and report a `length` of 0.
 */
export interface OwnDigest extends Omit<Digest, 'member' | 'details'> {
  /**
   * With a machine's own `snapshot` function, or with SQLite, two equal states can have different values of `sum`. Such
   * a state has this second checksum, which depends only on its content. It is null if it could not be computed.
   */
  readonly content?: number | null
  /** Checksums of the parts of the state that `sum` omits. Only some storages have them. */
  readonly extra?: ExtraSums | undefined
}

/** The checksums of one state. */
export interface Sums {
  /** The main checksum. */
  readonly sum: number
  /** Of its content. */
  readonly content?: number | null | undefined
  /** Of the parts that `sum` omits. */
  readonly extra?: ExtraSums | undefined
}

/** Two states are equal if their main checksums or their contents are, and no extra checksum differs. */
export function isSame(a: Sums, b: Sums): boolean {
  if (extraSumsDiffer(a.extra, b.extra)) return false
  return a.sum === b.sum || (typeof a.content === 'number' && a.content === b.content)
}
