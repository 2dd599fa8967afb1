import { lostLease } from 'synod/internal/store'
import { features, leaderHas } from '../cluster/features.ts'
import type { Needs } from '../parts.ts'

type Parts = Needs<'config' | 'member' | 'lessor'>

/** The retry interval, since a request may be lost when the leader changes. */
const askAgainMs = 500
/** How long to keep asking, in election timeouts. */
const timeoutInElections = 7

/**
 * Asks the leader for a lease's remaining time (`leaseAsk`), or to renew it (`leaseRenew`). Calls `answered` once: with
 * the seconds, with `lostLease` if the lease does not exist, or with undefined if no leader responded in time. Returns
 * a function that cancels the request.
 *
 * Call it only after a linearizable read. An attempt is a direct message if the leader's release supports that, and
 * otherwise goes through the log, where it may wait behind writes. A response to any attempt counts, because between
 * distant members it arrives after the next attempt has begun.
 */
export function askForTime(
  etcd: Parts,
  type: 'leaseAsk' | 'leaseRenew',
  id: bigint,
  answered: (seconds: number | undefined) => void,
): () => void {
  const deadline = performance.now() + timeoutInElections * etcd.config.electionTimeout
  let timer: NodeJS.Timeout | undefined
  const cancelers: (() => void)[] = []

  const stopAsking = (): void => {
    clearTimeout(timer)
    for (const cancel of cancelers) cancel()
  }

  const isLost = (): boolean => etcd.member.store.leases.get(id) === undefined
  const settle = (seconds: number | undefined): void => {
    stopAsking()
    answered(isLost() ? lostLease : seconds)
  }

  const ask = (): void => {
    const { lessor } = etcd
    // The local lessor knows the time if this member is the leader.
    const seconds = type === 'leaseRenew' ? lessor.renewHere(id) : lessor.remaining(id)
    if (isLost() || seconds !== undefined || performance.now() > deadline) return settle(seconds)

    timer = setTimeout(ask, askAgainMs)
    timer.unref()

    const isDirect = leaderHas(etcd.member, features.leaseQueries)
    cancelers.push(isDirect ? lessor.askAfterRead(type, id, settle) : lessor.ask(type, id, settle))
  }

  ask()
  return stopAsking
}
