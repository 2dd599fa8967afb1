import type { Failure } from 'synod/internal/core'
import type { Streaming, StreamHandler } from 'synod/internal/grpc'
import { lostLease, refuseLeaseChange } from 'synod/internal/store'
import type { StoreContext, StoreError } from 'synod/internal/store'
import { writeKeepAlive, RequestReader, readLeaseId } from 'synod/internal/wire'
import { features, leaderHas } from '../cluster/features.ts'
import { failCall, leaveOpen, refuse, timedOut } from '../failures.ts'
import type { Needs } from '../parts.ts'
import { askForTime } from './lease-time.ts'

type Parts = Needs<'config' | 'member' | 'responses' | 'access' | 'lessor'>

/** The stream is paused when this many requests are queued. */
const waitingMax = 1000

/**
 * One Lease/LeaseKeepAlive stream. Each request names a lease, and gets a response, in order, with the lease's TTL, or
 * 0 if the lease is gone.
 *
 * Requests are handled in rounds, and those that arrive during a round share the next one. A round is one linearizable
 * read, after which the leader renews all its leases. Without that read, a deposed leader could promise time that its
 * successor does not honor. A follower that forms a quorum with the leader, as in a cluster of three, skips the read
 * and asks the leader directly: the two of them together prove that the leader is still current.
 */
export class KeepAlive implements StreamHandler, StoreContext {
  private readonly etcd: Parts
  private readonly call: Streaming
  /** The lease IDs for the next round. */
  private waiting: bigint[] = []
  /** The leases of the round in flight. */
  private round: readonly bigint[] = []
  /** The functions that cancel this round's queries to the leader. */
  private queryCancelers: readonly (() => void)[] = []
  /** The client has closed its side of the stream. */
  private isEnding = false
  /** The client is not reading its responses. */
  private isCongested = false

  constructor(etcd: Parts, call: Streaming) {
    this.etcd = etcd
    this.call = call
  }

  message(message: Uint8Array): void {
    this.waiting.push(readLeaseId(new RequestReader(message)))
    if (this.waiting.length >= waitingMax) this.call.pause()

    // Let the other requests from this socket read join the round, so that their responses go out in one write.
    if (this.waiting.length === 1) queueMicrotask(() => this.startRound())
  }

  halfClosed(): void {
    this.isEnding = true
    this.startRound()
  }

  writable(): void {
    this.isCongested = false
    this.startRound()
  }

  cancelled(): void {
    for (const cancel of this.queryCancelers) cancel()
  }

  private startRound(): void {
    if (this.round.length > 0 || this.isCongested) return

    this.round = this.waiting
    this.waiting = []
    this.call.resume()

    if (this.round.length > 0) this.renew()
    else if (this.isEnding) this.call.end()
  }

  private renew(): void {
    const { member, lessor } = this.etcd
    // `ttls` is undefined if the direct query has failed. The round then falls back to a read.
    const done = (ttls: readonly number[] | undefined): void => {
      if (this.call.isOver) return
      if (ttls === undefined) member.replica.read(this)
      else this.finishRound(ttls)
    }

    const isSent = leaderHas(member, features.leaseQueries) && lessor.renewWithoutRead(this.round, done)
    // After the read, the replica calls `readable` or `failed`.
    if (!isSent) this.etcd.member.replica.read(this)
  }

  /** Called when the store is up to date and the leader is confirmed. */
  readable(): void {
    if (this.call.isOver) return

    const refused = this.etcd.member.store.users.enabled ? this.cutAtRefusal() : undefined
    if (refused !== undefined) return refuse(this.call, refused)

    const { etcd, round } = this
    // `renewHere` returns the TTL, or undefined if this member cannot renew the lease by itself at once.
    const ttls = round.map((id) => etcd.lessor.renewHere(id))
    let missing = ttls.filter((seconds) => seconds === undefined).length
    if (missing === 0) return this.finishRound(ttls)

    // Another member is the leader, the lease is gone, or its renewal has to be written to the log first.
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
   * Returns the reason if the user may not renew the round's first lease. If a later lease is refused, the round is cut
   * before it, so that the earlier requests still get their responses.
   */
  private cutAtRefusal(): StoreError | undefined {
    const { etcd, call, round } = this
    for (const id of new Set(round)) {
      const refused = etcd.access.refusal(call, (store, caller) => refuseLeaseChange(store, caller, id))
      if (refused === undefined) continue

      const index = round.indexOf(id)
      if (index === 0) return refused

      this.round = round.slice(0, index)
      this.waiting = [...round.slice(index), ...this.waiting]
      break
    }
    return undefined
  }

  /** Sends a response for each lease of the round. A TTL is undefined if the leader did not respond in time. */
  private finishRound(ttls: readonly (number | undefined)[]): void {
    const { etcd, call, round } = this
    this.round = []

    for (const [index, id] of round.entries()) {
      const seconds = ttls[index]
      // The leader may still receive the request and renew the lease.
      if (seconds === undefined) return leaveOpen(call, timedOut)

      writeKeepAlive(etcd.responses.begin(), id, seconds === lostLease ? 0 : seconds)
      this.isCongested = !call.send(etcd.responses.finish())
    }

    this.startRound()
  }

  applied(): void {
    // Nothing is written.
  }

  failed(failure: Failure): void {
    failCall(this.call, failure, 'read')
  }
}
