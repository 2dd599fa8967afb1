/**
 * The states of a replica. It is always in exactly one. The table `transitions` lists every legal change of state with
 * its cause, and `allowances` says what the replica may do in each state. transitions.ts chooses the next state, except
 * that `Replica.halted` enters `stopped`.
 *
 * These states only decide what the replica offers to the user. Its member takes part in consensus in every state but
 * `stopped`.
 *
 * The usual path is the following. A replica skips the two states in brackets if it has nothing to wait for.
 *
 * ```text
 * catchingUp -> [awaitingUpgrade] -> [comparing] -> serving -> closing -> stopped
 * ```
 *
 * `disputed` and `repairing` occur only after members have diverged. Most states exist for one of two reasons:
 *
 * - Members compare the data in their state machines to detect divergence. A replica holds back while its data is not
 *   confirmed, or may be wrong.
 * - Calls wait for an upgrade. That is a raise of the _level_, which says which Synod features the cluster has turned
 *   on, or a switch to a new _version_ of the user's machine.
 *
 * @module
 */
import { assert } from '../../core/index.ts'
import { Signal } from './signals.ts'

export type StateName =
  /** It has just started, and has yet to apply everything that was committed before. */
  | 'catchingUp'
  /** The cluster has yet to raise its level, or has yet to reach a version of the machine that this code can run. */
  | 'awaitingUpgrade'
  /** It has restarted or received a snapshot, and a majority has yet to confirm its data. */
  | 'comparing'
  /** It has caught up, and nothing holds back its work. */
  | 'serving'
  /**
   * Its data has differed from a peer's, or its replay of a run from the command, and no majority has decided which is
   * right. A marker file makes this state survive a restart (agreement/quarantine.ts).
   */
  | 'disputed'
  /**
   * `repairFromPeers` has set its data aside, and a majority has yet to confirm the new data. This survives a restart.
   */
  | 'repairing'
  /** `close` was called, and nothing else holds it back. It completes the calls in flight, and rejects new ones. */
  | 'closing'
  /** It was closed, or has halted. */
  | 'stopped'

// The causes that several transitions share. All causes are only documentation: the code checks just that a transition
// is listed.
const upgradeDue = 'the level or the version must change first'
const awaitsConfirmation = 'its data is not confirmed yet'
const differenceFound = 'a replay or a comparison finds a difference, and no majority has this replica’s data yet'
const doubtEnded = 'a majority has the same data'
const snapshotInstalled = 'a peer’s snapshot has replaced its data'
const closedMeanwhile = 'it could begin serving, but `close` was called meanwhile'
const memberStopped = 'the member has stopped'

const transitions: { readonly [From in StateName]: { readonly [To in StateName]?: string } } = {
  catchingUp: {
    awaitingUpgrade: `it has caught up, and ${upgradeDue}`,
    comparing: `it has caught up, and ${awaitsConfirmation}`,
    serving: 'it has caught up, and has no data to compare',
    disputed: `an earlier incarnation has ended in this state, or ${differenceFound}`,
    repairing: 'a repair has left the file `repairing`',
    closing: closedMeanwhile,
    stopped: memberStopped,
  },
  awaitingUpgrade: {
    comparing: `the upgrade is done or postponed, and ${awaitsConfirmation}`,
    serving: 'the upgrade is done or postponed',
    disputed: differenceFound,
    closing: closedMeanwhile,
    stopped: memberStopped,
  },
  comparing: {
    serving: 'a majority has the same data',
    awaitingUpgrade: upgradeDue,
    disputed: differenceFound,
    closing: closedMeanwhile,
    stopped: `a majority has other data, or ${memberStopped}`,
  },
  serving: {
    awaitingUpgrade: upgradeDue,
    comparing: snapshotInstalled,
    disputed: differenceFound,
    closing: '`close` is called',
    stopped: `a majority has other data, or ${memberStopped}`,
  },
  disputed: {
    serving: doubtEnded,
    awaitingUpgrade: `${doubtEnded}, but ${upgradeDue}`,
    catchingUp: `${doubtEnded}, but the replica has not caught up`,
    closing: closedMeanwhile,
    stopped: `a majority has other data, no majority agrees, or ${memberStopped}`,
  },
  repairing: {
    serving: doubtEnded,
    awaitingUpgrade: `${doubtEnded}, but ${upgradeDue}`,
    catchingUp: `${doubtEnded}, but the replica has not caught up`,
    closing: closedMeanwhile,
    stopped: `a majority has other data, or ${memberStopped}`,
  },
  closing: {
    disputed: differenceFound,
    comparing: snapshotInstalled,
    stopped: memberStopped,
  },
  stopped: {},
}

/** What a replica may do in a state. */
export interface Allowances {
  /** Whether it serves commands and linearizable reads. Otherwise they wait, until their timeout. */
  readonly calls: boolean
  /** Whether it serves local reads, changes and events, which need no quorum. */
  readonly localReads: boolean
  /** Whether it fires timers and starts effects, if it is the leader. */
  readonly leaderWork: boolean
  /**
   * Whether it saves the machine's data as usual. Saving is put off while the data is unconfirmed. If new code turns
   * out to be wrong, a restart with the previous code can then compute the data again.
   */
  readonly saving: boolean
}

const allowances: Readonly<Record<StateName, Allowances>> = {
  catchingUp: { calls: false, localReads: true, leaderWork: false, saving: false },
  awaitingUpgrade: { calls: false, localReads: true, leaderWork: false, saving: true },
  comparing: { calls: false, localReads: true, leaderWork: false, saving: false },
  serving: { calls: true, localReads: true, leaderWork: true, saving: true },
  disputed: { calls: false, localReads: false, leaderWork: false, saving: false },
  // Saving is allowed here, because the previous data is gone, and there is nothing to go back to.
  repairing: { calls: false, localReads: false, leaderWork: false, saving: true },
  closing: { calls: true, localReads: true, leaderWork: false, saving: true },
  stopped: { calls: false, localReads: false, leaderWork: false, saving: false },
}

/** The current state of one replica. All its parts read it. */
export class ReplicaState {
  name: StateName = 'catchingUp'
  allows: Allowances = allowances[this.name]
  /**
   * Emitted after each transition. The member may be in the middle of an event then, so a listener must not call the
   * member.
   */
  readonly changed: Signal = new Signal()

  enter(next: StateName): void {
    assert(next in transitions[this.name], `a replica never goes from ${this.name} to ${next}`)

    this.name = next
    this.allows = allowances[next]
    this.changed.emit()
  }

  /** Whether the machine's data may be wrong. The member reports that to its peers. */
  get isDoubted(): boolean {
    return this.name === 'disputed' || this.name === 'repairing'
  }
}
