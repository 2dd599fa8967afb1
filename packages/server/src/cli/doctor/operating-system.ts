import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { ok, unknown, warning } from './finding.ts'
import type { Finding } from './finding.ts'

// The checks of `synod doctor` for the operating system: the open file limit and the clock. Each result is a finding,
// built as `ok`, `unknown` or `warning` from the check's name, what was found, and any advice.

/** The recommended open file limit: enough for the member's clients, peers and files. */
const recommendedOpenFiles = 4096
/**
 * The wall clock is compared with the monotonic clock over the few seconds that the checks take. If they diverge by
 * more than this, the wall clock has jumped rather than drifted.
 */
const clockJumpMs = 100

/** Readings of the wall clock and of the monotonic clock, taken at the same moment. */
export interface ClockReadings {
  readonly wall: number
  readonly monotonic: number
}

/** Checks the open file limit of the running member, or else of this process. */
export function checkDescriptors(memberPid: number | undefined): Finding {
  const check = 'descriptors'
  let limits: string
  try {
    limits = readFileSync(`/proc/${memberPid ?? 'self'}/limits`, 'utf8')
  } catch {
    return unknown(check, 'this system does not report its open file limit')
  }

  // The line has the soft and the hard limit. Only the hard one matters, because Node.js raises the soft limit to it.
  const [, hardLimit] = /^Max open files\s+\S+\s+(\S+)/m.exec(limits) ?? []
  const limit = hardLimit === 'unlimited' ? Infinity : Number(hardLimit)
  const found = `the open file limit is ${hardLimit ?? '?'}`
  if (limit >= recommendedOpenFiles) return ok(check, found)
  return warning(
    check,
    found,
    `raise it to ${recommendedOpenFiles} or more: LimitNOFILE= in the unit, ulimit -n in a shell`,
  )
}

/**
 * Checks that the wall clock has not jumped since `before`, and that it is synchronized. Neither is more than a
 * warning, because elections, leases and deadlines use monotonic clocks.
 */
export function checkClock(before: ClockReadings): Finding {
  const check = 'clock'
  const wallElapsedMs = Date.now() - before.wall
  const monotonicElapsedMs = performance.now() - before.monotonic
  const jumpMs = wallElapsedMs - monotonicElapsedMs
  const harm = "the members' logs cannot be correlated, and certificates expire early or late"
  if (Math.abs(jumpMs) > clockJumpMs)
    return warning(
      check,
      `the system clock has just jumped by ${Math.round(jumpMs)} ms; ${harm}`,
      'check NTP on this machine',
    )

  const { stdout, status } = spawnSync('timedatectl', ['show', '--property=NTPSynchronized', '--value'], {
    encoding: 'utf8',
    timeout: 2000,
  })
  if (status === 0 && stdout.trim() === 'yes') return ok(check, 'the system clock is synchronized')
  if (status === 0 && stdout.trim() === 'no')
    return warning(check, `the system clock is not synchronized; ${harm}`, 'run chrony or systemd-timesyncd')
  return unknown(
    check,
    'cannot determine whether the system clock is synchronized; only logs, certificates and JWTs depend on it',
  )
}
