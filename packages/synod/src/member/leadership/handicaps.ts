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
  /** Follows "the leader" in the log. */
  readonly text: string
  /** Whether a successor can count on this member for a quorum. If not, the others must be one without it. */
  readonly countsForQuorum: boolean
  /**
   * - `transfer`: such a leader is better than none, so it leaves only by handing over.
   * - `transfer-or-resign`: it also steps down if nobody takes over.
   * - `resign`: no successor can catch up with it, so it steps down at once.
   */
  readonly exit: 'transfer' | 'transfer-or-resign' | 'resign'
  /** Set if a successor may develop it only once it leads. A member then only rarely gives up leadership for it. */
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
  // Its disk is probably about to fill up.
  'no-snapshot': {
    text: 'cannot save a snapshot',
    countsForQuorum: false,
    exit: 'transfer',
    mayFollowLeadership: true,
  },
}
