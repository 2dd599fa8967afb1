import type { Failure } from 'synod/internal/core'
import type { Streaming, StreamHandler } from 'synod/internal/grpc'
import { lostLease, refuseLeaseChange } from 'synod/internal/store'
import type { StoreContext, StoreError } from 'synod/internal/store'
import { writeKeepAlive, RequestReader, readLeaseId } from 'synod/internal/wire'
import { features, leaderHas } from '../cluster/features.ts'
import { failCall, failInDoubt, refuse } from '../failures.ts'
import { timedOut } from '../statuses.ts'
import type { Needs } from '../parts.ts'
import { askForTime } from './lease-time.ts'

type Parts = Needs<'config' | 'member' | 'responses' | 'access' | 'lessor'>

/** The member stops reading from the stream when this many requests are queued. */
const waitingMax = 1000

/**
 * One Lease/LeaseKeepAlive stream. Each request names a lease to renew. Each gets a response, in order, with the
 * lease's TTL in seconds, or with 0 if the lease is gone.
 *
 * Only the leader's lessor, the component that times leases, can renew one. The leader must first be confirmed as
 * current, or a deposed leader could promise time that its successor does not honor. To share that cost, requests are
 * handled in rounds: all that arrive during one round form the next. A round confirms the leader in one of two ways:
 *
 * - If this member is a follower that forms a quorum together with the leader, as in a cluster of three, it asks the
 *   leader directly. A new leader would need the vote of one of the two, so none exists while both are in the same
 *   term.
 * - Otherwise it performs a linearizable read, and then has the leader renew the leases.
 *
 * Every round begins in `renew` and ends in `finishRound`, which starts the next one. In between, it takes one of these
 * paths. The last two are also the fallback if a direct query fails.
 *
 *     a follower that can ask directly   `lessor.renewWithoutRead`
 *     the leader                         `startRead`, then `readable`
 *     any other follower                 `startRead`, then `readable`, then `askForMissing`
 */
export class KeepAlive implements StreamHandler, StoreContext {
  /** The parts of this member that the stream uses. */
  private readonly etcd: Parts
  private readonly call: Streaming
  /** The lease IDs for the next round. */
  private waiting: bigint[] = []
  /** The lease IDs of the round in progress. Empty between rounds. */
  private round: readonly bigint[] = []
  /** The functions that cancel this round's queries to the leader. */
  private queryCancelers: readonly (() => void)[] = []
  /** Whether the client has closed its side of the stream. The call ends when all requests have been answered. */
  private isEnding = false
  /** Whether the client has stopped reading its responses. No round starts until it reads again. */
  private isCongested = false

  constructor(etcd: Parts, call: Streaming) {
    this.etcd = etcd
    this.call = call
  }

  // Called by the transport

  message(message: Uint8Array): void {
    this.waiting.push(readLeaseId(new RequestReader(message)))
    if (this.waiting.length >= waitingMax) this.call.pause()

    // More requests may have arrived in the same read from the socket. Start only after they have been queued too, so
    // that they share the round, and their responses go out in one write.
    if (this.waiting.length === 1) queueMicrotask(() => this.startRoundIfIdle())
  }

  halfClosed(): void {
    this.isEnding = true
    this.startRoundIfIdle()
  }

  writable(): void {
    this.isCongested = false
    this.startRoundIfIdle()
  }

  cancelled(): void {
    for (const cancel of this.queryCancelers) cancel()
  }

  // A round

  private startRoundIfIdle(): void {
    if (this.round.length > 0 || this.isCongested) return

    this.round = this.waiting
    this.waiting = []
    // The queue is empty again, so undo any pause.
    this.call.resume()

    if (this.round.length > 0) this.renew()
    else if (this.isEnding) this.call.end()
  }

  /** Renews the leases of the round, by asking the leader directly if possible, and otherwise after a read. */
  private renew(): void {
    const { member, lessor } = this.etcd
    const onDirectAnswer = (ttls: readonly number[] | undefined): void => {
      if (this.call.isOver) return
      // If the direct query has failed, fall back to a read.
      if (ttls === undefined) this.startRead()
      else this.finishRound(ttls)
    }

    // The leader's release must support direct queries. The lessor returns false if this member cannot use one.
    const isSent = leaderHas(member, features.leaseQueries) && lessor.renewWithoutRead(this.round, onDirectAnswer)
    if (!isSent) this.startRead()
  }

  /** Starts a linearizable read, which ends with a call of `readable` or `failed`. */
  private startRead(): void {
    this.etcd.member.replica.read(this)
  }

  /** Called after the read, when the leader is confirmed and this member's store is up to date. */
  readable(): void {
    if (this.call.isOver) return

    const isAuthEnabled = this.etcd.member.store.users.enabled
    const refused = isAuthEnabled ? this.checkPermissions() : undefined
    if (refused !== undefined) return refuse(this.call, refused)

    // `renewHere` renews a lease on this member and returns its TTL. It returns undefined if another member is the
    // leader, if the lease is gone, or if the renewal has to be written to the log first.
    const { etcd, round } = this
    const ttls = round.map((id) => etcd.lessor.renewHere(id))
    if (ttls.includes(undefined)) this.askForMissing(ttls)
    else this.finishRound(ttls)
  }

  /** Called if the read fails. */
  failed(failure: Failure): void {
    failCall(this.call, failure, 'read')
  }

  applied(): void {
    // `StoreContext` requires this method for writes, but this class only reads.
  }

  /** Fills the gaps in `ttls` by asking the leader to renew those leases, and then finishes the round. */
  private askForMissing(ttls: (number | undefined)[]): void {
    const { etcd, round } = this
    let missing = ttls.filter((seconds) => seconds === undefined).length

    // `askForTime` keeps asking about one lease, and returns the function that stops it. It calls back once: with the
    // seconds, with `lostLease`, or with undefined after a timeout. If the lease is already gone, it does so before it
    // returns. The last callback finishes the round.
    this.queryCancelers = round.flatMap((id, index) => {
      if (ttls[index] !== undefined) return []
      return askForTime(etcd, 'leaseRenew', id, (seconds) => {
        ttls[index] = seconds
        missing--
        if (missing === 0) this.finishRound(ttls)
      })
    })
  }

  /**
   * Checks that the user may renew the leases of the round. A forbidden lease ends the stream with an error, but the
   * requests before it must get their responses first. So there are two cases:
   *
   * - If the round's first lease is forbidden, this returns the error.
   * - If a later one is, this shortens the round to the leases before it, and returns undefined. The rest go back to
   *   the queue, so the forbidden lease will be the first of the next round.
   */
  private checkPermissions(): StoreError | undefined {
    const { etcd, call, round } = this
    for (const id of new Set(round)) {
      const refused = etcd.access.checkRule(call, (store, caller) => refuseLeaseChange(store, caller, id))
      if (refused === undefined) continue

      // A lease may occur several times in a round. The round is cut at its first occurrence.
      const index = round.indexOf(id)
      if (index === 0) return refused

      this.round = round.slice(0, index)
      this.waiting = [...round.slice(index), ...this.waiting]
      break
    }
    return undefined
  }

  /**
   * Sends a response for each lease of the round. `ttls` is in the order of `round`, and has for each lease the
   * seconds, `lostLease` if the lease is gone, or undefined if the leader did not respond in time.
   */
  private finishRound(ttls: readonly (number | undefined)[]): void {
    const { etcd, call, round } = this
    this.round = []

    for (const [index, id] of round.entries()) {
      const seconds = ttls[index]
      // The leader may still receive the request and renew the lease. `failInDoubt` fails the call, and tells the
      // client that the outcome is unknown.
      if (seconds === undefined) return failInDoubt(call, timedOut)

      // `responses` encodes one message between `begin` and `finish`. `send` returns false if the client is behind.
      writeKeepAlive(etcd.responses.begin(), id, seconds === lostLease ? 0 : seconds)
      this.isCongested = !call.send(etcd.responses.finish())
    }

    this.startRoundIfIdle()
  }
}
