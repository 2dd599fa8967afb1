import { conditions } from '../health/condition.ts'

/** A handicap is a problem that makes a leader serve worse than another member would. `Leadership` acts on them. */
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
  /** The description for the log, where it follows the words "the leader". */
  readonly text: string
  /** Whether a successor can count on this member for a quorum. If not, the others must be one without it. */
  readonly countsForQuorum: boolean
  /**
   * - `transfer`: such a leader is better than none, so it leaves only by handing over.
   * - `transfer-or-resign`: it also steps down if nobody takes over.
   * - `resign`: no successor can catch up with it, so it steps down at once.
   */
  readonly exit: 'transfer' | 'transfer-or-resign' | 'resign'
  /**
   * Set if the cause may be leadership itself, so that a successor would develop the same handicap. A member then only
   * rarely gives up leadership for it, or the members would keep passing it around.
   */
  readonly mayFollowLeadership?: true
}

/** Everything that can make a leader serve worse than another member would. */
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
  diverged: { text: conditions.diverged.text, countsForQuorum: true, exit: 'transfer' },
  blocked: { text: conditions.blocked.text, countsForQuorum: true, exit: 'transfer' },
  lagging: { text: conditions.lagging.text, countsForQuorum: true, exit: 'transfer', mayFollowLeadership: true },
  // It does not count for a quorum, because its disk is probably about to fill up.
  'no-snapshot': {
    text: 'cannot save a snapshot',
    countsForQuorum: false,
    exit: 'transfer',
    mayFollowLeadership: true,
  },
}
