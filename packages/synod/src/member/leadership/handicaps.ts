import { conditions } from '../health/condition.ts'

/** A handicap is a problem that makes a leader serve worse than another member would, so that it should step aside. */
export type HandicapName =
  | 'disk-full'
  | 'slow-disk'
  | 'no-commits'
  | 'installing'
  | 'stopping'
  | 'diverged'
  | 'blocked'
  | 'lagging'
  | 'no-snapshot'

/** What a handicap means for the decision to give up leadership. */
export interface Handicap {
  /** Completes a log message that begins with "the leader". */
  readonly text: string
  /**
   * Whether this member could still help its successor to commit entries. If not, it steps aside only if the other
   * voters form a quorum without it.
   */
  readonly countsForQuorum: boolean
  /**
   * How the leader steps aside. To transfer is to hand over to a chosen voter. To resign is to leave it to an election.
   *
   * - `transfer`: it stays if nobody takes over, because such a leader is better than none.
   * - `transfer-or-resign`: it resigns if nobody takes over.
   * - `resign`: it resigns at once, because no voter can catch up with its log, which a transfer requires.
   */
  readonly exit: 'transfer' | 'transfer-or-resign' | 'resign'
  /**
   * Set if the leader's extra work may itself be the cause, so that a successor would develop the same handicap. A
   * member steps aside for such a handicap only rarely, or the members would keep passing leadership around.
   */
  readonly mayFollowLeadership?: true
}

/** Some handicaps are also health conditions, and share their descriptions. */
export const handicaps: Readonly<Record<HandicapName, Handicap>> = {
  'disk-full': { text: conditions['disk-full'].text, countsForQuorum: false, exit: 'transfer-or-resign' },
  'slow-disk': {
    text: 'has a disk sync that is taking longer than the election timeout',
    countsForQuorum: false,
    exit: 'transfer-or-resign',
  },
  'no-commits': { text: 'has committed nothing for five election timeouts', countsForQuorum: false, exit: 'resign' },
  installing: { text: 'is installing a snapshot', countsForQuorum: false, exit: 'transfer-or-resign' },
  stopping: { text: conditions.stopping.text, countsForQuorum: true, exit: 'transfer' },
  // The leader's data was found to differ from that of its peers.
  diverged: { text: conditions.diverged.text, countsForQuorum: true, exit: 'transfer' },
  blocked: { text: conditions.blocked.text, countsForQuorum: true, exit: 'transfer' },
  lagging: { text: conditions.lagging.text, countsForQuorum: true, exit: 'transfer', mayFollowLeadership: true },
  // Without snapshots, the log is never compacted. The disk will probably fill up, so a quorum must not rely on it.
  'no-snapshot': {
    text: 'cannot save a snapshot',
    countsForQuorum: false,
    exit: 'transfer',
    mayFollowLeadership: true,
  },
}
