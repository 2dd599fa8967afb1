import { lostLease } from 'synod/internal/store'
import type { Needs } from '../parts.ts'

type Parts = Needs<'config' | 'member' | 'lessor'>

/** A query may be lost when the leader changes, so it is repeated at this interval. */
export const askAgainMs = 500
/** How long to keep asking, in election timeouts. */
const timeoutInElections = 7

/**
 * Asks the leader for a lease's remaining time (`leaseAsk`), or to renew the lease (`leaseRenew`). Returns a function
 * that cancels the query. The caller must have performed a linearizable read first, which proves that the leader was
 * still current when the client made its request.
 *
 * `answered` is called once, with one of:
 * - the remaining seconds;
 * - `lostLease`, a special number that means that the lease does not exist;
 * - undefined, if no leader has responded in time.
 */
export function askForTime(
  etcd: Parts,
  type: 'leaseAsk' | 'leaseRenew',
  id: bigint,
  answered: (seconds: number | undefined) => void,
): () => void {
  const deadline = performance.now() + timeoutInElections * etcd.config.electionTimeout
  let timer: NodeJS.Timeout | undefined
  // All attempts stay open until the end, because a distant leader's response to one attempt may arrive after the next
  // has begun.
  const cancelers: (() => void)[] = []

  const stopAsking = (): void => {
    clearTimeout(timer)
    for (const cancel of cancelers) cancel()
  }

  const isLost = (): boolean => etcd.member.store.leases.get(id) === undefined
  const settle = (seconds: number | undefined): void => {
    stopAsking()
    // If the lease has left this member's store meanwhile, it has ended, whatever the leader has answered.
    answered(isLost() ? lostLease : seconds)
  }

  const attempt = (): void => {
    const { lessor } = etcd
    // The lessor times this member's leases. It has an answer of its own only if this member is the leader.
    const seconds = type === 'leaseRenew' ? lessor.renewHere(id) : lessor.remaining(id)
    const isAnswered = isLost() || seconds !== undefined
    // At the deadline, `seconds` is undefined, which reports the timeout.
    if (isAnswered || performance.now() > deadline) return settle(seconds)

    timer = setTimeout(attempt, askAgainMs)
    timer.unref()

    cancelers.push(lessor.askAfterRead(type, id, settle))
  }

  attempt()
  return stopAsking
}
