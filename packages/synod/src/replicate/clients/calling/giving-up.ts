import { Rejected, type Failure } from '../../../core/index.ts'
import type { Call } from './call.ts'
import type { Link } from './link.ts'
import type { Router } from './router.ts'

// When a client stops repeating a call, and the errors that it then reports.
//
// Each sending of a call is an _attempt_.

/**
 * An attempt is _overdue_ if its member has fallen silent after receiving it. The call is then repeated at another
 * member. But the call itself may be what blocks the members, and it must not block them all. So a call with this many
 * overdue attempts is not repeated, and waits for a response to one of them.
 */
export const overdueMax = 2
/** A call may also be what crashes the members, so it fails once it has lost this many connections. */
export const lossesMax = 5

export function clientClosed(): Rejected {
  return new Rejected('the client was closed', { code: 'stopping' })
}

/** Returns the most specific explanation for why a call has not finished within `timeout` milliseconds. */
export function timeoutFailure({ link, overdue, lastFailure }: Call, timeout: number, router: Router): Rejected {
  const prefix = `timed out after ${timeout} ms`
  if (overdue.length >= overdueMax) {
    const names = new Set(overdue.map((attempt) => attempt.link.status.member))
    const members = `${names.size === 1 ? 'member' : 'members'} ${[...names].join(' and ')}`
    const reason = `${members} stopped responding after receiving this call, which may be the cause`
    return new Rejected(`${prefix}: ${reason}`, { code: 'unreachable' })
  }

  // `router.obstacle` is set if no command can be sent now: the client has no connection, or its member has a problem.
  // `lastFailure` is the error of the call's latest failed attempt. The timeout takes over that cause's error code.
  const knownCause = router.obstacle ?? (lastFailure instanceof Rejected ? lastFailure : undefined)
  if (knownCause !== undefined) return new Rejected(`${prefix}: ${knownCause.message}`, knownCause.detail)

  // If no attempt is in flight, is overdue, or has failed, then the call has never left the client's queue.
  const awaitedLink = link ?? overdue[0]?.link
  if (awaitedLink === undefined && lastFailure === undefined)
    return new Rejected(`${prefix} while earlier calls were in flight`, { code: 'overloaded' })

  const reason = lastFailure?.message ?? `member ${awaitedLink?.status.member} has not completed the call`
  return new Rejected(`${prefix}: ${reason}`, { code: 'no-leader' })
}

/**
 * Counts a lost connection against a call. `losses` counts all such connections, and `lostLeaders` names the leaders
 * that may have been running the command.
 */
export function noteLoss(call: Call, { status }: Link): void {
  const { member, leader, runsOnLeader } = status
  call.losses++

  // With `execution: 'leader'` (`runsOnLeader`), the leader runs a command before it is in the log. So if the lost
  // connection was to the leader, this command may have crashed it.
  const mayHaveRun = call.intent.type === 'command' && runsOnLeader === true && member === leader
  if (mayHaveRun && !call.lostLeaders.includes(member)) call.lostLeaders = [...call.lostLeaders, member]
}

export function lostTooOften({ message }: Failure): Rejected {
  const reason = `the call has lost ${lossesMax} connections, and is not repeated in case it crashes the members`
  return new Rejected(`${reason}: ${message}`, { code: 'unreachable' })
}
