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
 * Requests that arrive during a round share the next one: one linearizable read, after which the leader renews them
 * all. Without that read, a deposed leader could promise time that its successor does not honor. A follower that forms a
 * quorum with the leader needs no read, because its query confirms the leader.
 */
export class KeepAlive implements StreamHandler, StoreContext {
  private readonly etcd: Parts
  private readonly call: Streaming
  private waiting: bigint[] = []
  /** The leases of the round in flight. */
  private round: readonly bigint[] = []
  private questions: readonly (() => void)[] = []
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
    if (this.waiting.length === 1) queueMicrotask(() => this.next())
  }

  halfClosed(): void {
    this.isEnding = true
    this.next()
  }

  writable(): void {
    this.isCongested = false
    this.next()
  }

  cancelled(): void {
    for (const giveUp of this.questions) giveUp()
  }

  private next(): void {
    if (this.round.length > 0 || this.isCongested) return
    this.round = this.waiting
    this.waiting = []
    this.call.resume()
    if (this.round.length > 0) this.renew()
    else if (this.isEnding) this.call.end()
  }

  private renew(): void {
    const { member, lessor } = this.etcd
    const done = (answers: readonly number[] | undefined): void => {
      if (this.call.isOver) return
      if (answers === undefined) member.replica.read(this)
      else this.answer(answers)
    }
    const isSent = leaderHas(member, features.leaseQueries) && lessor.renewWithoutRead(this.round, done)
    if (!isSent) this.etcd.member.replica.read(this)
  }

  /** Called when the store is up to date and the leader is confirmed. */
  readable(): void {
    if (this.call.isOver) return
    const refused = this.etcd.member.store.users.enabled ? this.cutAtRefusal() : undefined
    if (refused !== undefined) return refuse(this.call, refused)
    const { etcd, round } = this
    const answers = round.map((id) => etcd.lessor.renewHere(id))
    let missing = answers.filter((seconds) => seconds === undefined).length
    if (missing === 0) return this.answer(answers)
    // Another member tracks the lease's time, or the lease is gone.
    this.questions = round.flatMap((id, place) => {
      if (answers[place] !== undefined) return []
      return askForTime(etcd, 'leaseRenew', id, (seconds) => {
        answers[place] = seconds
        if (--missing === 0) this.answer(answers)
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
      const place = round.indexOf(id)
      if (place === 0) return refused
      this.round = round.slice(0, place)
      this.waiting = [...round.slice(place), ...this.waiting]
      break
    }
    return undefined
  }

  private answer(answers: readonly (number | undefined)[]): void {
    const { etcd, call, round } = this
    this.round = []
    for (const [place, id] of round.entries()) {
      const seconds = answers[place]
      // The leader may still receive the request and renew the lease.
      if (seconds === undefined) return leaveOpen(call, timedOut)
      writeKeepAlive(etcd.responses.begin(), id, seconds === lostLease ? 0 : seconds)
      this.isCongested = !call.send(etcd.responses.finish())
    }
    this.next()
  }

  applied(): void {
    // Nothing is written.
  }

  failed(failure: Failure): void {
    failCall(this.call, failure, 'read')
  }
}
