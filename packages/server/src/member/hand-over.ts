import { setTimeout as sleep } from 'node:timers/promises'
import type { Logger } from 'synod/internal/core'
import type { Member } from 'synod/internal/member'
import type { ServerConfig } from '../config/server-config.ts'
import { finishesWithin } from '../base/output/finishes-within.ts'

/**
 * How long to stay connected after the transfer: twice the interval at which the others' event logs look for a leader.
 */
const stayMs = 200

interface StoppingMember {
  readonly assembled: { readonly member: Pick<Member<unknown, unknown, unknown>, 'status' | 'leadership'> }
  /** Asks for the transfer, and waits for at most `graceMs`, or until `giveUp` resolves. */
  handOver(graceMs: number, giveUp: Promise<unknown>): Promise<void>
}

/**
 * Transfers leadership when the member stops, and stays connected while the successor takes over. Closed connections
 * would delay its first commit, and the other members would log them as the cause of the election. `drained` resolves
 * when no client waits any more.
 */
export async function handOver(
  running: StoppingMember,
  { electionTimeout, heartbeatInterval }: ServerConfig,
  graceMs: number,
  drained: Promise<unknown>,
  log: Logger,
): Promise<void> {
  const { member } = running.assembled
  const deadline = performance.now() + graceMs
  const needsSuccessor = member.status.leading && member.status.membership.voters.length > 1

  // `resignAfter` is an election timeout plus the time for round trips to the others. Give up on the transfer that long
  // after the clients have gone.
  const { resignAfter } = member.leadership
  const noSuccessor = drained.then(async () => sleep(resignAfter, undefined, { ref: false }))

  // The cluster commits nothing during the election. To keep that short, first let the clients' connections close.
  if (needsSuccessor) await finishesWithin(Math.min(heartbeatInterval, graceMs / 10), drained)
  await running.handOver(Math.max(0, deadline - performance.now()), noSuccessor)
  if (!needsSuccessor) return

  // This member has stepped down. Wait until it knows the new leader, for at most the time of those round trips.
  if (!member.status.leading) {
    const electedBy = Math.min(deadline, performance.now() + resignAfter - electionTimeout)
    while (member.status.leader === undefined && performance.now() < electedBy) await sleep(stayMs)
    await sleep(stayMs)
  }

  const hasSuccessor = member.status.leader !== undefined && !member.status.leading
  if (hasSuccessor) log.info('transferred leadership')
  else if (resignAfter > graceMs)
    log.warn('stopping before a successor has taken over: the disks or the network are slow')
  else log.warn('stopping without a successor: the other members may be down or stopping too')
}
