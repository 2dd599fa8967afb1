/**
 * The two state machines that control a cluster member. `Lifecycle` takes the member from its start to its end.
 * `ApplyStage` says what its apply loop is doing, which is the part that applies committed log entries.
 *
 * For each, a table lists every legal transition with its cause, and `MemberState` asserts that no other is made.
 */
import { assert } from '../../core/index.ts'
import type { Blocker, Halt, Index, LogPosition, Milliseconds, SnapshotId, Term } from '../../core/index.ts'

/** For each state, the states that may follow it. The text names the cause, and is only documentation. */
type Transitions<State extends { readonly type: string }> = {
  readonly [From in State['type']]: { readonly [To in State['type']]?: string }
}

/** A graceful stop ends in `stopping` or `cancelled`. Any other end is `halted`. */
export type Lifecycle =
  /** The member is reading its data directory. Client requests wait, and peers are refused. */
  | { readonly type: 'opening' }
  /**
   * The member talks to its peers, but its consensus engine has not started, so client requests still wait. With a new
   * data directory, the member stays in this state until all other initial members have accepted that directory.
   */
  | { readonly type: 'joining' }
  | { readonly type: 'running' }
  /**
   * The member was removed from the cluster, and rejects new requests. Its engine runs on for a grace period, because
   * some peers may have yet to learn of the removal from this member.
   */
  | { readonly type: 'removed' }
  /** The member rejects new requests, completes the others and transfers leadership. Its engine keeps running. */
  | { readonly type: 'stopping' }
  /**
   * The member was stopped or removed before its engine started, and fails all requests. `isOpen` is false if it is
   * still reading its data directory.
   */
  | { readonly type: 'cancelled'; readonly isOpen: boolean }
  /** The data directory has turned out to be an older copy. The member does nothing but record that on disk. */
  | { readonly type: 'reverted' }
  /** All requests have failed, and the member does nothing more. */
  | { readonly type: 'halted'; readonly reason: Halt }

// Causes that several transitions share.
const stop = '`stop` is called'
const revert = 'a peer or the log shows writes that the directory lacks'
const failure = 'the disk or the state machine fails, the peers refuse it for good, or its removal is complete'

const lifecycleTransitions: Transitions<Lifecycle> = {
  opening: { joining: 'everything that was read is durable', cancelled: stop, halted: 'the directory is unusable' },
  joining: {
    running: 'the disk is accepted, and the engine starts',
    cancelled: '`stop` is called, or it learns of its removal',
    reverted: revert,
    halted: failure,
  },
  running: { removed: 'it learns of its removal', stopping: stop, reverted: revert, halted: failure },
  removed: { stopping: stop, reverted: revert, halted: failure },
  stopping: { reverted: revert, halted: failure },
  // The transition from `cancelled` to itself sets `isOpen`.
  cancelled: { cancelled: 'the directory is open', reverted: revert, halted: failure },
  reverted: { halted: 'the revert is recorded, or the disk fails' },
  halted: {},
}

/**
 * What the apply loop is doing. In every stage but `idle`, newly committed entries and snapshots have to wait. Once the
 * engine has stopped running, the stage no longer changes.
 */
export type ApplyStage =
  /** Everything that the engine has decided is applied. */
  | { readonly type: 'idle' }
  /** The loop pauses between two entries, to let the event loop run. */
  | { readonly type: 'yielding' }
  /** The loop pauses between two entries, until the journal has synced this many records. */
  | { readonly type: 'awaitingSync'; readonly records: number }
  /** The state machine has applied only a part of this entry. It takes one more step in each turn of the event loop. */
  | { readonly type: 'inEntry'; readonly index: Index; readonly term: Term }
  /** In the middle of an entry, the state machine waits for something else. */
  | { readonly type: 'blocked'; readonly on: Blocker; readonly since: Milliseconds }
  /** A snapshot is being loaded. The state machine keeps its old state until that is complete. */
  | { readonly type: 'installing'; readonly snapshot: SnapshotId }
  /** The member is saving its state for the last time, and applies nothing more. */
  | { readonly type: 'ended' }

const stageTransitions: Transitions<ApplyStage> = {
  idle: {
    inEntry: 'the next entry has a batch',
    yielding: 'the time slice of this tick is used up',
    awaitingSync: 'a follower acknowledges new entries first',
    installing: 'the engine has adopted a peer’s snapshot',
    ended: '`stopAndSave` has finished waiting for requests',
  },
  yielding: { idle: 'the next tick begins' },
  awaitingSync: { idle: 'the acknowledgement is sent, or the disk is slow' },
  inEntry: { idle: 'the entry is applied', blocked: 'the state machine calls `ApplyControl.block`' },
  blocked: { inEntry: 'the state machine wakes the loop' },
  installing: { idle: 'the state machine holds the snapshot' },
  ended: {},
}

/** What the rest of the member may do while the apply loop is in a given stage. */
interface StageRules {
  /** Whether reads may be served. A read must never see a partly applied batch. */
  readonly reads: boolean
  /** Whether the state may be saved as a snapshot. It must be between two entries, and not about to be replaced. */
  readonly saving: boolean
  /**
   * Whether a graceful stop may finish. A stop waits until all committed entries are applied. It does not wait for a
   * snapshot to be installed, because the next start installs that snapshot anyway.
   */
  readonly stopping: boolean
}

const stageRules: Readonly<Record<ApplyStage['type'], StageRules>> = {
  idle: { reads: true, saving: true, stopping: true },
  yielding: { reads: true, saving: true, stopping: false },
  awaitingSync: { reads: true, saving: true, stopping: false },
  inEntry: { reads: false, saving: false, stopping: false },
  blocked: { reads: false, saving: false, stopping: false },
  installing: { reads: true, saving: false, stopping: true },
  ended: { reads: true, saving: true, stopping: true },
}

/**
 * A summary of a member's life cycle. While `opening`, it is reading its disk. While `joining`, its disk is new and it
 * waits for all other initial members to accept it.
 */
export type Phase = 'opening' | 'joining' | 'running' | 'stopping' | 'halted'

/** What the journal's readable records showed about the log at startup. */
export interface JournalExtent {
  /** The latest position that the log had reached. */
  readonly furthest: LogPosition
  /** Whether the record with that position comes after an unreadable part of the journal. */
  readonly followsHole: boolean
}

/**
 * A member's current state, which all of its parts read. Only `Member` changes `lifecycle` and `diskId`, and only
 * `ApplyLoop` changes `stage` and `applied`.
 */
export class MemberState {
  lifecycle: Lifecycle = { type: 'opening' }
  /** The ID of this member's disk, once its directory has been read. */
  diskId: string | undefined
  stage: ApplyStage = { type: 'idle' }
  /** The index of the last entry that the state machine has applied completely. */
  applied: Index = 0
  journalExtent: JournalExtent = { furthest: { index: 0, term: 0 }, followsHole: false }

  enter(next: Lifecycle): void {
    const { type } = this.lifecycle
    assert(next.type in lifecycleTransitions[type], `a member never goes from ${type} to ${next.type}`)
    this.lifecycle = next
  }

  enterStage(next: ApplyStage): void {
    const { type } = this.stage
    // This runs for every entry, so the message is built only if the check fails.
    if (!(next.type in stageTransitions[type])) assert(false, `the apply loop never goes from ${type} to ${next.type}`)
    assert(this.runsEngine, 'the apply loop moves only while the engine runs')
    this.stage = next
  }

  /** The life cycle in less detail. Each rare state is reported as the common one that is closest to it. */
  get phase(): Phase {
    const { lifecycle } = this
    switch (lifecycle.type) {
      case 'cancelled':
        return lifecycle.isOpen ? 'joining' : 'opening'
      case 'removed':
        return 'running'
      case 'reverted':
        return 'stopping'
      case 'opening':
      case 'joining':
      case 'running':
      case 'stopping':
      case 'halted':
        return lifecycle.type
    }
  }

  /** Whether the engine receives messages and timeouts, and its decisions are applied. */
  get runsEngine(): boolean {
    const { type } = this.lifecycle
    return type === 'running' || type === 'removed' || type === 'stopping'
  }

  /** Whether the engine has yet to start. Until then, it may be restored from the journal, but not write or send. */
  get isStarting(): boolean {
    const { type } = this.lifecycle
    return type === 'opening' || type === 'joining' || type === 'cancelled'
  }

  /** Whether the member responds to handshakes. */
  get isOpen(): boolean {
    return this.phase !== 'opening' && !this.isHalted
  }

  get isHalted(): boolean {
    return this.lifecycle.type === 'halted'
  }

  /** What the rest of the member may do in the current stage. */
  get allows(): StageRules {
    return stageRules[this.stage.type]
  }
}
