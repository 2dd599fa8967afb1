import type { Index } from '../../core/index.ts'

// A _note_ is a message from one member, its _origin_, to all the others. It travels through the log, like a command.

/** A message to the origin's peers. They read it as soon as its entry is decided, even if they have not applied it. */
export type Note = VotesNote | ContentNote | CompareNote | ClockNote

/**
 * Asks the voters for their wall clocks, or responds to such a request. A member needs those clocks because it gives
 * its commands only times that a majority has reached.
 */
export interface ClockNote {
  readonly type: 'clock'
  /** Identifies a request. Its responses repeat the number. */
  readonly id: number
  /** Undefined in a request. In a response, the voter's wall clock in milliseconds. */
  readonly time: number | undefined
}

/** Asks every member to report a digest of its state after this entry. */
export interface CompareNote {
  readonly type: 'compare'
  /**
   * Some storages keep a running checksum, which they update with each write. If the origin lacks that checksum, it
   * sets this flag. All members then start their running checksums afresh at this entry, to make them comparable.
   */
  readonly resetsSum: boolean
  /** Whether the origin serves no calls until the comparison is complete. */
  readonly isUrgent: boolean
}

/**
 * A command may throw on only some members, so the members vote on whether it counts as rejected. This note has the
 * origin's votes: the commands that it has rejected, and those that it has applied. Each is given by its number, which
 * counts all commands in log order.
 */
export interface VotesNote {
  readonly type: 'votes'
  /** The number of voters when the origin voted, so that a later membership change cannot alter the result. */
  readonly voters: number
  readonly rejected: readonly number[]
  readonly applied: readonly number[]
}

/** Below cluster level 2, this note had the further checksums of a digest. Old logs have it, and members ignore it. */
export interface ContentNote {
  readonly type: 'content'
  readonly index: Index
  readonly sum: number
  readonly content: number | null
}
