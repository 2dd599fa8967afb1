/**
 * The states of a member. It is always in one state of its life cycle, and its apply loop is in one stage. The tables
 * list every legal transition with its cause, and `MemberState` asserts them. A graceful stop ends in `stopping` or
 * `cancelled`, and anything else in `halted`.
 */
import { assert } from '../core/index.ts'
import type { Blocker, Halt, Index, Milliseconds, SnapshotId, Term } from '../core/index.ts'

/** For each state, the states that may follow it. The text names the cause, and is only documentation. */
type Transitions<State extends { readonly type: string }> = {
  readonly [From in State['type']]: { readonly [To in State['type']]?: string }
}

export type Lifecycle =
  /** It is reading its data directory. Requests wait, and peers are refused. */
  | { readonly type: 'opening' }
  /** Its links are open, and requests still wait. A new disk stays here until all other initial members accept it. */
  | { readonly type: 'joining' }
  | { readonly type: 'running' }
  /** It rejects new requests. The engine runs for a grace period, because peers may learn of the removal from it. */
  | { readonly type: 'removed' }
  /** It rejects new requests, completes the others and transfers leadership. The engine runs until the process ends. */
  | { readonly type: 'stopping' }
  /** It was stopped or removed before its engine started, and fails all requests. It may still be opening. */
  | { readonly type: 'cancelled'; readonly isOpen: boolean }
  /** Its directory is an older copy. It sends, handles and applies nothing while it records that. */
  | { readonly type: 'reverted' }
  /** All requests have failed, and it does nothing more. */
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
  cancelled: { cancelled: 'the directory is open', reverted: revert, halted: failure },
  reverted: { halted: 'the revert is recorded, or the disk fails' },
  halted: {},
}

/**
 * In every stage but `idle`, decided entries and snapshots wait in the apply loop's backlog. The stage stays as it is
 * once the engine no longer runs.
 */
export type ApplyStage =
  /** Everything that the engine has decided is applied. */
  | { readonly type: 'idle' }
  /** Between two entries, to let the event loop run. */
  | { readonly type: 'yielding' }
  /** Between two entries, until the first `records` of the journal are durable. */
  | { readonly type: 'awaitingSync'; readonly records: number }
  /** The state machine has applied only a part of this entry. It takes one step in each tick. */
  | { readonly type: 'inEntry'; readonly index: Index; readonly term: Term }
  /** In the middle of an entry, the state machine waits for something else. */
  | { readonly type: 'blocked'; readonly on: Blocker; readonly since: Milliseconds }
  /** A snapshot is being loaded. The state machine keeps its old state until that is complete. */
  | { readonly type: 'installing'; readonly snapshot: SnapshotId }
  /** The member is saving its state for the last time, and applies nothing more. */
  | { readonly type: 'ended' }

const stageTransitions: Transitions<ApplyStage> = {
  idle: {
    inEntry: 'the next entry has a command',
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

/**
 * A summary of a member's life cycle. While `opening`, it is reading its disk. While `joining`, its disk is new and it
 * waits for all other initial members to accept it.
 */
export type Phase = 'opening' | 'joining' | 'running' | 'stopping' | 'halted'

/** All parts of a member read its state. `Member` changes `lifecycle` and `diskId`, and `ApplyLoop` the others. */
export class MemberState {
  lifecycle: Lifecycle = { type: 'opening' }
  /** The ID of this member's disk, once its directory has been read. */
  diskId: string | undefined
  stage: ApplyStage = { type: 'idle' }
  /** The index of the last entry that the state machine has applied completely. */
  applied: Index = 0

  enter(next: Lifecycle): void {
    const { type } = this.lifecycle
    assert(next.type in lifecycleTransitions[type], `a member never goes from ${type} to ${next.type}`)
    this.lifecycle = next
  }

  enterStage(next: ApplyStage): void {
    const { type } = this.stage
    if (!(next.type in stageTransitions[type])) assert(false, `the apply loop never goes from ${type} to ${next.type}`)
    assert(this.runsEngine, 'the apply loop moves only while the engine runs')
    this.stage = next
  }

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

  /** Whether the engine has not started. It is only restored from the journal, and must neither write nor send. */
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

interface StageRules {
  /** Whether reads may be served. A read must never see a partly applied command. */
  readonly reads: boolean
  /** Whether the state may be saved: it is the result of `applied`, and is not being replaced. */
  readonly saving: boolean
  /** Whether a graceful stop may end. It waits for the backlog, but not for an installation, which a start repeats. */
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
