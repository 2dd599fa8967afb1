import { printable } from 'synod/internal/core'
import type { Member } from '../../../proto/message-types.ts'
import { cannotApplyError } from '../../../proto/status-errors.ts'
import { withMemberNames } from '../../cluster/member-status.ts'
import { size } from '../../../base/size.ts'
import { ok, problem, unknown, warning } from '../finding.ts'
import type { Finding } from '../finding.ts'
import { nameOf, type Responder } from './answer.ts'

// The checks of `synod doctor` that need the status of only one member. Each result is a finding, built as `ok`,
// `unknown`, `warning` or `problem` from the check's name, what was found, and any advice.

/**
 * A member reports its suspicion of each peer as a number φ, which grows while the peer is silent. With the default
 * heartbeat interval, φ reaches this value after about 600 ms. Shorter silences are not reported, because they are
 * normal on a busy machine and too short to cause an election.
 */
const silentPhi = 100

/** A disk sync that took this long gets a warning. A single shorter stall is common on a shared machine. */
const slowSyncWarningMs = 500

/** The share of the quota from which a member's data size gets a warning. */
const quotaWarningShare = 0.8

export function checkQuota({ url, response }: Responder): Finding {
  const { dbSize, dbSizeQuota } = response
  const check = `quota ${url}`
  if (dbSizeQuota === 0) return unknown(check, `${size(dbSize)} used; the member does not report its quota`)

  const share = dbSize / dbSizeQuota
  const found = `${size(dbSize)} of ${size(dbSizeQuota)} (${(share * 100).toFixed(0)} %)`
  const advice =
    'compact the history (synod compaction REVISION), delete unneeded keys, or raise --quota-backend-bytes on all members'
  if (share >= 1) return problem(check, `${found}: writes are rejected`, advice)
  return share >= quotaWarningShare ? warning(check, found, advice) : ok(check, found)
}

export function checkSyncTimes({ name, url, response }: Responder): Finding[] {
  if (response.slowSyncMs < slowSyncWarningMs) return []

  const found = `${name}'s recent syncs took up to ${response.slowSyncMs} ms, and each write waits for those of a quorum`
  const advice =
    'find out what else uses this disk, or move to a faster one (docs/concepts/failures.md#all-disks-are-slow)'
  return [warning(`disk ${url}`, found, advice)]
}

export function checkBackups({ name, url, response }: Responder): Finding[] {
  // The member has no backup schedule.
  if (response.backups === '') return []

  const check = `backups ${url}`
  if (response.backups === 'ok') return [ok(check, `${name} saves scheduled backups, and reports no failure`)]
  const advice = "read the member's log, and check --backup-dir and --backup-command (docs/operate/backup.md)"
  return [problem(check, `${name}'s scheduled backups are ${printable(response.backups)}`, advice)]
}

/** Alarms, and other problems that a member reports. */
export function checkReportedErrors(
  { url, response }: Pick<Responder, 'url' | 'response'>,
  members: readonly Member[],
): Finding[] {
  return response.errors.map((error) => {
    const check = `errors ${url}`
    if (error.includes('NOSPACE'))
      return problem(check, error, 'compact the history or delete keys; the alarm then clears by itself')
    if (error.includes('CORRUPT')) {
      return problem(
        check,
        error,
        'compare the members with synod endpoint hashkv --cluster, and replace the one that differs',
      )
    }
    if (error.includes('no leader')) return problem(check, error, 'the member has no leader: see "quorum" and "leader"')
    const section = error.startsWith(cannotApplyError) ? '#a-member-is-running-but-not-ready' : ''
    return problem(check, withMemberNames(error, members), `see docs/operate/troubleshooting.md${section}`)
  })
}

export function checkSilentPeers({ url, response }: Responder, members: readonly Member[]): Finding[] {
  return response.phis
    .filter(({ phi }) => phi >= silentPhi)
    .map(({ id, phi }) => {
      const found = `${nameOf(id, members)} is silent (φ ${phi.toFixed(0)})`
      return warning(`peers ${url}`, found, 'check that it is running, and that the peer ports are reachable')
    })
}
