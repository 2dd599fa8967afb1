import { setTimeout as sleep } from 'node:timers/promises'
import type { Logger } from 'synod/internal/core'
import type { Member } from 'synod/internal/member'
import type { ServerConfig } from '../config/server-config.ts'
import { finishesWithin } from '../base/output/finishes-within.ts'

/**
 * How long to stay connected after the transfer. The other members look for a new leader every 100 ms, in order to log
 * it. If this member disconnected before they had looked, they would log the lost connection as the election's cause.
 */
const stayMs = 200
/** How often to check whether a successor is known. */
const pollMs = 200

interface StoppingMember {
  readonly assembled: { readonly member: Pick<Member<unknown, unknown, unknown>, 'status' | 'leadership'> }
  /** Asks for the transfer, and waits for at most `graceMs`, or until `giveUp` resolves. */
  handOver(graceMs: number, giveUp: Promise<unknown>): Promise<void>
}

/**
 * Transfers leadership when the member stops. A leader goes through these steps:
 *
 * 1. It gives its clients' connections a moment to close.
 * 2. It asks for the transfer, and waits for it.
 * 3. It stays connected while its successor takes over, because closing would delay the successor's first commit.
 * 4. It logs the outcome.
 *
 * `graceMs` is the time available for the transfer. `drained` resolves when all client calls have ended.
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

  // A leader that finds no successor within `transferMsMax` resigns without one. That limit is one election timeout
  // plus `transitMs`, the time that distance and slow disks add to a transfer.
  const transferMsMax = member.leadership.resignAfter
  const transitMs = transferMsMax - electionTimeout

  // While client calls are running, the member cannot stop anyway, so waiting for the transfer costs nothing. Once they
  // have ended, give up after `transferMsMax` more, even if `graceMs` is not used up.
  const giveUp = drained.then(async () => sleep(transferMsMax, undefined, { ref: false }))

  // Step 1. The cluster commits nothing during the election. To keep that pause short, let the clients' connections
  // close first, but leave nine tenths of the time for the transfer.
  const drainMsMax = Math.min(heartbeatInterval, graceMs / 10)
  if (needsSuccessor) await finishesWithin(drainMsMax, drained)

  // Step 2. A member that needs no successor makes this call too, since the call also answers the operations in flight.
  const remainingMs = Math.max(0, deadline - performance.now())
  await running.handOver(remainingMs, giveUp)
  if (!needsSuccessor) return

  // Step 3. If this member has stepped down, it should hear from the new leader within `transitMs`. Wait for that, and
  // then stay connected a little longer.
  if (!member.status.leading) {
    const pollUntil = Math.min(deadline, performance.now() + transitMs)
    while (member.status.leader === undefined && performance.now() < pollUntil) await sleep(pollMs)
    await sleep(stayMs)
  }

  // Step 4. Log the outcome, with the likely cause if there is no successor.
  const hasSuccessor = member.status.leader !== undefined && !member.status.leading
  const wasGraceTooShort = transferMsMax > graceMs
  if (hasSuccessor) log.info('transferred leadership')
  else if (wasGraceTooShort) log.warn('stopping before a successor has taken over: the disks or the network are slow')
  else log.warn('stopping without a successor: the other members may be down or stopping too')
}
