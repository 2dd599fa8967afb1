import { assert } from 'synod/internal/core'
import type { Failure } from 'synod/internal/core'
import type { Unary } from 'synod/internal/grpc'
import { startTimeout } from 'synod/internal/runtime'
import type { RangeRequest, StoreContext } from 'synod/internal/store'
import { answerNow, failCall, refuse } from './failures.ts'
import { notForLearners } from './statuses.ts'
import type { LocalMember } from './local-member.ts'

// Before a read runs, the store must be recent enough. The functions here wait for that, and then call `run`. From the
// strictest to the most lenient, they are `readLinearizable`, `readSerializable` and `readLocal`.
//
// `run` may be called in a later tick, when the buffer with the call's request has been reused. A handler must
// therefore copy the bytes that `run` needs.

/** How long a restarted member waits for a leader: enough for an election, and less than the timeouts of clients. */
const catchUpAfterStartMs = 2000
/** How long `tryToCatchUp` waits: enough for a healthy leader to confirm a read, and bearable during an outage. */
const tryToCatchUpMs = 1000

/** A unary call or a stream. */
type ReadingCall = Pick<Unary, 'fail'> & Partial<Pick<Unary, 'cancelled'>>

/** Calls `run` when the store has every write that was acknowledged before. Fails the call without a quorum. */
export function readLinearizable(member: LocalMember, call: ReadingCall, run: () => void): void {
  member.replica.read(new ReadCall(call, run))
}

/**
 * Calls `run` at once if this member can respond from its own data. In three cases it cannot, and first catches up
 * through a linearizable read:
 *
 * - The member has only just started.
 * - The store is in the middle of deleting many keys.
 * - The store lacks `revision`, which the client may have learned from another member. Pass 0 if any revision will do.
 */
export function readSerializable(member: LocalMember, call: ReadingCall, revision: number, run: () => void): void {
  if (mayServeLocalData(member) && hasRevision(member, revision)) answerNow(call, run)
  else awaitLocalData(member, revision, new ReadCall(call, run))
}

/**
 * Reads serializably or linearizably, as the request asks. A learner, which has no vote, serves only the first kind.
 */
export function readForRange(member: LocalMember, call: ReadingCall, request: RangeRequest, run: () => void): void {
  if (request.serializable) readSerializable(member, call, request.revision, run)
  else if (member.isLearner) refuse(call, notForLearners)
  else readLinearizable(member, call, run)
}

/** Like `readSerializable`, but accepts the store in any state. Only a member that has just started may wait. */
export function readLocal(member: LocalMember, call: ReadingCall, run: () => void): void {
  const anyRevision = 0
  if (mayServeLocalData(member)) answerNow(call, run)
  else awaitLocalData(member, anyRevision, new ReadCall(call, run))
}

/** Whether the client accepts a response from this member's own state. The `synod` command sends this metadata. */
export function acceptsStale(call: Pick<Unary, 'metadata'>): boolean {
  return call.metadata('synod-serializable') === 'true'
}

/** Calls `then` once: when the member has caught up with the leader, or when it is clear that it cannot do so soon. */
export function tryToCatchUp(member: Pick<LocalMember, 'replica' | 'read'>, then: () => void): void {
  const mayAlwaysStopWaiting = (): boolean => true
  if (member.replica.status.leader === undefined) then()
  else readWithin(member, tryToCatchUpMs, mayAlwaysStopWaiting, { readable: then, failed: then })
}

/**
 * Whether the member's start no longer keeps it from serving its own data. That is so once it has caught up with the
 * cluster for the first time, or has given up waiting for that.
 */
function mayServeLocalData(member: LocalMember): boolean {
  return member.machine.hasCaughtUp || msUntilServingAlone(member) === 0
}

/** Whether the store has reached `revision`, and is not busy with a large deletion, which it applies in steps. */
function hasRevision({ store }: LocalMember, revision: number): boolean {
  return !store.isBusy && revision <= store.revision
}

/**
 * After a restart, a member first tries to catch up, because a crash may have cost it the last commits. If it finds no
 * leader in time, it serves the data that it has restored from its disk. Returns the milliseconds until then. Returns
 * undefined if the member has restored no data, and so can only wait for a leader.
 */
function msUntilServingAlone({ replica, startedAt }: LocalMember): number | undefined {
  if (replica.replay?.hasRestoredData !== true) return undefined
  return Math.max(0, Math.ceil(startedAt + catchUpAfterStartMs - performance.now()))
}

/**
 * Catches up through a linearizable read, which needs a leader. A restarted member that has not caught up yet may stop
 * waiting earlier: when its time to find a leader is over, it serves its own data, provided that it has `revision`.
 */
function awaitLocalData(member: LocalMember, revision: number, read: ReadCall): void {
  const delay = member.machine.hasCaughtUp ? undefined : msUntilServingAlone(member)
  if (delay === undefined) member.replica.read(read)
  else readWithin(member, delay, () => hasRevision(member, revision), read)
}

/**
 * A linearizable read with a time limit. If the read has no outcome after `delayMs`, and `mayStopWaiting` returns true
 * at that moment, it is reported as readable anyway. Otherwise it keeps waiting. Only the first outcome is reported.
 */
function readWithin(
  member: Pick<LocalMember, 'read'>,
  delayMs: number,
  mayStopWaiting: () => boolean,
  read: Omit<StoreContext, 'applied'>,
): void {
  let isWaiting = true
  const finish = (failure?: Failure): void => {
    if (!isWaiting) return
    isWaiting = false
    clearTimeout(timer)

    if (failure === undefined) read.readable()
    else read.failed(failure)
  }

  const timer = startTimeout(() => {
    if (mayStopWaiting()) finish()
  }, delayMs)
  member.read(() => finish(), finish)
}

/**
 * A call that waits for a linearizable read. The replica reports to reads and writes through the same interface: a read
 * ends with `readable` or `failed`, and only a write with `applied`.
 */
class ReadCall implements StoreContext {
  private readonly call: ReadingCall
  private readonly run: () => void

  constructor(call: ReadingCall, run: () => void) {
    this.call = call
    this.run = run
  }

  applied(): void {
    assert(false, 'a read is never applied')
  }

  readable(): void {
    if (this.call.cancelled !== true) answerNow(this.call, this.run)
  }

  failed(failure: Failure): void {
    failCall(this.call, failure, 'read')
  }
}
