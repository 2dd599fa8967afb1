/**
 * The states of a replica. It is always in exactly one. The first table lists every legal transition with its cause, and
 * the second what each state allows. transitions.ts chooses the next state, except that `Replica.halted` enters
 * `stopped`.
 *
 * The member below the replica has its own life cycle and health, and takes part in consensus in every state but
 * `stopped`.
 *
 * Members compare their machines' states to detect divergence. A member has a _doubt_ while its own may be wrong: in
 * `disputed` and `repairing`. The _level_ says which of Synod's rules are in force in the cluster, and the _version_ is
 * that of the user's machine.
 *
 * @module
 */
import { assert } from '../core/index.ts'
import { Signal } from './signals.ts'

export type StateName =
  /** It has just started, and has yet to apply everything that was committed before. */
  | 'catchingUp'
  /** The cluster is about to raise its level, or has yet to reach a version of the machine that this code can run. */
  | 'awaitingUpgrade'
  /** It has restarted or received a snapshot, and a majority has yet to confirm its state. */
  | 'comparing'
  /** It has caught up, and nothing holds back its work. */
  | 'serving'
  /** Its state has differed from a peer's, and no majority has decided between them. A restart does not end this. */
  | 'disputed'
  /** `repairFromPeers` has set its state aside, and a majority has yet to confirm the new one. It too survives restarts. */
  | 'repairing'
  /** It was serving when `close` was called. The member completes the calls in flight, and rejects new ones. */
  | 'closing'
  /** It was closed, or has halted. */
  | 'stopped'

// The causes that several transitions share. They are only documentation: `enter` checks just that a transition is
// listed.
const upgradeDue = 'the level or the version must change first'
const unconfirmed = 'its state is not confirmed yet'
const difference = 'a comparison finds a different state, and no majority for this one'
const closed = 'as for `serving`, but `close` was called meanwhile'
/**
 * Releases before commit 467ed4c1 take no part in comparisons on request. A doubt could not be resolved while one of
 * them is a member, so it is ignored until then.
 */
const peersUpgraded = 'it has the file `repairing`, and the last member that could not compare has been upgraded'
const end = 'the member has stopped'

const transitions: { readonly [From in StateName]: { readonly [To in StateName]?: string } } = {
  catchingUp: {
    awaitingUpgrade: `it has caught up, and ${upgradeDue}`,
    comparing: `it has caught up, and ${unconfirmed}`,
    serving: 'it has caught up, and has no state to compare',
    disputed: `an earlier run has left the file \`unconfirmed\`, or ${difference}`,
    repairing: 'a repair has left the file `repairing`',
    closing: closed,
    stopped: end,
  },
  awaitingUpgrade: {
    comparing: `the upgrade is done or postponed, and ${unconfirmed}`,
    serving: 'the upgrade is done or postponed',
    disputed: difference,
    repairing: peersUpgraded,
    closing: closed,
    stopped: end,
  },
  comparing: {
    serving: 'a majority has the same state',
    awaitingUpgrade: upgradeDue,
    disputed: difference,
    closing: closed,
    stopped: 'a majority has another state, or the member has stopped',
  },
  serving: {
    awaitingUpgrade: upgradeDue,
    comparing: 'a peer’s snapshot has replaced its state',
    disputed: difference,
    repairing: peersUpgraded,
    closing: '`close` is called',
    stopped: 'a majority has another state, or the member has stopped',
  },
  disputed: {
    serving: 'a majority has the same state, or a member has gone back to a build that cannot compare',
    awaitingUpgrade: `as for \`serving\`, but ${upgradeDue}`,
    catchingUp: 'as for `serving`, but it has not caught up',
    closing: closed,
    stopped: 'a majority has another state, no majority agrees, or the member has stopped',
  },
  repairing: {
    serving: 'a majority has the same state, or a member has gone back to a build that cannot compare',
    awaitingUpgrade: `as for \`serving\`, but ${upgradeDue}`,
    catchingUp: 'as for `serving`, but it has not caught up',
    closing: closed,
    stopped: 'a majority has another state, or the member has stopped',
  },
  closing: {
    repairing: peersUpgraded,
    disputed: difference,
    comparing: 'a peer’s snapshot has replaced its state',
    stopped: end,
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
   * Whether it saves the machine's state as usual. Saving is put off while the state is unconfirmed: if new code turns
   * out to be wrong, a restart with the previous code can then compute the state again.
   */
  readonly saving: boolean
}

const allowances: Readonly<Record<StateName, Allowances>> = {
  catchingUp: { calls: false, localReads: true, leaderWork: false, saving: false },
  awaitingUpgrade: { calls: false, localReads: true, leaderWork: false, saving: true },
  comparing: { calls: false, localReads: true, leaderWork: false, saving: false },
  serving: { calls: true, localReads: true, leaderWork: true, saving: true },
  disputed: { calls: false, localReads: false, leaderWork: false, saving: false },
  // Its previous state is gone, so there is nothing to go back to.
  repairing: { calls: false, localReads: false, leaderWork: false, saving: true },
  closing: { calls: true, localReads: true, leaderWork: false, saving: true },
  stopped: { calls: false, localReads: false, leaderWork: false, saving: false },
}

/** All parts of a replica read its state, and `changed` wakes them. */
export class ReplicaState {
  name: StateName = 'catchingUp'
  allows: Allowances = allowances[this.name]
  /** It may be emitted inside the member. */
  readonly changed: Signal = new Signal()

  enter(next: StateName): void {
    assert(next in transitions[this.name], `a replica never goes from ${this.name} to ${next}`)

    this.name = next
    this.allows = allowances[next]
    this.changed.emit()
  }

  /** Whether the state of the machine may be wrong. The member reports that to its peers. */
  get isDoubted(): boolean {
    return this.name === 'disputed' || this.name === 'repairing'
  }
}
