import { assert } from 'synod/internal/core'
import type { Failure } from 'synod/internal/core'
import type { Unary } from 'synod/internal/grpc'
import { startTimeout } from 'synod/internal/runtime'
import type { RangeRequest, StoreContext } from 'synod/internal/store'
import { answerNow, failCall, notForLearners, refuse } from './failures.ts'
import type { LocalMember } from './local-member.ts'

// The ways in which a read waits until the store is recent enough. The call's message is gone by the time `run` is
// called, so copy the bytes that it needs.

/** How long a restarted member waits for a leader: enough for an election, and less than the timeouts of clients. */
const catchUpAfterStartMs = 2000
/** How long `tryToCatchUp` waits: enough for a healthy leader to confirm a read, and bearable during an outage. */
const catchUpMs = 1000

/** A unary call or a stream. */
type Reading = Pick<Unary, 'fail'> & Partial<Pick<Unary, 'cancelled'>>

/** Calls `run` when the store has every write that was acknowledged before. Fails the call without a quorum. */
export function readLinearizable(member: LocalMember, call: Reading, run: () => void): void {
  member.replica.read(new ReadCall(call, run))
}

/**
 * Calls `run` at once if this member can respond alone. It waits for the leader first if it has only just started, is
 * in the middle of deleting many keys, or lacks `revision`, which the client may have learned from another member. A
 * `revision` of 0 asks for no particular one.
 */
export function readSerializable(member: LocalMember, call: Reading, revision: number, run: () => void): void {
  if (mayServeLocalData(member) && hasRevision(member, revision)) answerNow(call, run)
  else awaitLocalData(member, revision, new ReadCall(call, run))
}

/** Reads as the request asks. A learner serves only serializable ranges. */
export function readForRange(member: LocalMember, call: Reading, request: RangeRequest, run: () => void): void {
  if (request.serializable) readSerializable(member, call, request.revision, run)
  else if (member.isLearner) refuse(call, notForLearners)
  else readLinearizable(member, call, run)
}

/** Calls `run` as soon as this member may serve its own data, however old. */
export function readLocal(member: LocalMember, call: Reading, run: () => void): void {
  if (mayServeLocalData(member)) answerNow(call, run)
  else awaitLocalData(member, 0, new ReadCall(call, run))
}

/** Whether the client accepts a response from this member's own state. The `synod` command sends this metadata. */
export function acceptsStale(call: Pick<Unary, 'metadata'>): boolean {
  return call.metadata('synod-serializable') === 'true'
}

/** Calls `then` once: when the member has caught up with the leader, or when it is clear that it cannot do so soon. */
export function tryToCatchUp(member: Pick<LocalMember, 'replica' | 'read'>, then: () => void): void {
  if (member.replica.status.leader === undefined) then()
  else readWithin(member, catchUpMs, () => true, { readable: then, failed: then })
}

/** Whether this member's own data may be served: it has caught up, or has restarted and found no leader in time. */
function mayServeLocalData(member: LocalMember): boolean {
  return member.machine.hasCaughtUp || msUntilServingAlone(member) === 0
}

function hasRevision({ store }: LocalMember, revision: number): boolean {
  return !store.isBusy && revision <= store.revision
}

/**
 * Milliseconds until a restarted member serves the data from its disk without a leader. It tries to catch up first,
 * because a crash may have cost it the last commits. Returns undefined if it has restored no data, and so must wait.
 */
function msUntilServingAlone({ replica, startedAt }: LocalMember): number | undefined {
  if (replica.replay?.hasRestoredData !== true) return undefined
  return Math.max(0, Math.ceil(startedAt + catchUpAfterStartMs - performance.now()))
}

/** Waits for the leader like a linearizable read, but no longer than until a restarted member may serve its own data. */
function awaitLocalData(member: LocalMember, revision: number, read: ReadCall): void {
  const delay = member.machine.hasCaughtUp ? undefined : msUntilServingAlone(member)
  if (delay === undefined) member.replica.read(read)
  else readWithin(member, delay, () => hasRevision(member, revision), read)
}

/** A linearizable read that stops waiting and counts as readable after `delayMs`, if `maySkip` allows that then. */
function readWithin(
  member: Pick<LocalMember, 'read'>,
  delayMs: number,
  maySkip: () => boolean,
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
    if (maySkip()) finish()
  }, delayMs)
  member.read(() => finish(), finish)
}

/** A call that waits for a linearizable read. It runs `run` when the store is recent enough, or fails. */
class ReadCall implements StoreContext {
  private readonly call: Reading
  private readonly run: () => void

  constructor(call: Reading, run: () => void) {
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
