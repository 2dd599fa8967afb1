import type { ClusterStatus, StatementActivity } from 'synod/internal/replicate/admin'
import { table } from '../../terminal/output.ts'

/**
 * The output of `synod replicate status`: a table of the members, and then a few lines about the whole cluster. The
 * "machine version" is the version of the application's state machine, as opposed to the release of Synod. Users
 * of `synod/libsql` have no machine of their own, so they see what the cluster replicates instead.
 */
export function statusText(status: ClusterStatus): string {
  const { cluster, engine, machineVersion, replicates, reportedBy, problem, leader } = status
  const state = replicates === undefined ? `machine version ${machineVersion}` : `replicating ${replicates}`
  const roleOf = (name: string, votes: boolean): string => {
    if (name === leader) return 'leader'
    return votes ? 'voter' : 'non-voter'
  }
  const rows = status.members.map(({ name, address, clientAddress, votes, condition, lag }) => [
    name,
    address ?? '-',
    clientAddress ?? '-',
    roleOf(name, votes),
    condition,
    String(lag ?? '-'),
  ])

  return [
    table([['MEMBER', 'ADDRESS', 'CLIENTS', 'ROLE', 'CONDITION', 'LAG'], ...rows]),
    '',
    `cluster ${cluster} with ${engine}, ${state}, as ${reportedBy} sees it`,
    ...(problem === null ? [] : [`${reportedBy} is not ready: ${problem}`]),
    ...blockedSwitchLines(status),
    ...timerLines(status),
    ...archiveLines(status),
    toleranceText(status),
    ...upgradeLines(status),
  ].join('\n')
}

/** The lines that follow `statusText` in a cluster of `synod/libsql`. */
export function statementsText({ writeLock, statements, silentMembers }: StatementActivity): string {
  const age = (seconds: number): string => `${seconds.toFixed(1)} s`
  const rows = statements.map(({ id, kind, seconds, sql }) => [id, kind, age(seconds), sql])

  return [
    writeLock === null
      ? 'the write lock is free'
      : `${writeLock.member} has held the write lock for ${age(writeLock.seconds)}`,
    ...silentMembers.map((name) => `${name} does not report its statements: it is unreachable, or runs release 0.5.0`),
    ...(rows.length === 0 ? [] : ['', table([['STATEMENT', 'KIND', 'AGE', 'SQL'], ...rows])]),
  ].join('\n')
}

/** A line about the upgrade of Synod, unless the cluster has never had one. */
function upgradeLines({ upgrade }: ClusterStatus): string[] {
  if (!upgrade.finalized) return [`the Synod upgrade is not finalized: ${upgrade.obstacle ?? 'waiting for a quorum'}`]

  const isAtInitialLevel = upgrade.initialLevel !== undefined && upgrade.initialLevel === upgrade.level
  return isAtInitialLevel ? [] : ['the Synod upgrade is finalized']
}

/** A line if the members cannot yet switch to a new version of the application's state machine. */
function blockedSwitchLines({ blockedSwitch }: ClusterStatus): string[] {
  if (blockedSwitch === null) return []
  const { version, failed, reason } = blockedSwitch

  return [`the switch to machine version ${version} ${failed ? 'has failed' : 'is waiting'}: ${reason}`]
}

/** A line if some of the application's timers could not run their command. */
function timerLines({ timers }: ClusterStatus): string[] {
  if (timers.failed + timers.waiting === 0) return []
  return [`timers: ${timers.failed} failed, ${timers.waiting} waiting for a command; see \`synod replicate timers\``]
}

/** A line about the archive, and another if it has a problem. */
function archiveLines({ archive }: ClusterStatus): string[] {
  if (archive === undefined) return []
  const { url, lineage, lagSeconds, problem } = archive

  const place = lineage === null ? url : `${url}, lineage ${lineage}`
  const problemLines = problem === null ? [] : [`the archive ${problem}`]
  return [`archive ${place}: ${lagText(lagSeconds)}`, ...problemLines]
}

function lagText(lagSeconds: number | null): string {
  if (lagSeconds === null) return 'the lag is unknown, because no leader has reported it'
  return lagSeconds === 0 ? 'up to date' : `a lag of ${lagSeconds.toFixed(1)} s`
}

/** `tolerance` is the number of voters that may still fail. If it is negative, that many are missing for a quorum. */
function toleranceText({ tolerance }: ClusterStatus): string {
  if (tolerance < 0) return `a quorum needs ${-tolerance} more ${tolerance === -1 ? 'voter' : 'voters'}`
  if (tolerance === 0) return 'the cluster tolerates no failures'
  return `the cluster tolerates ${tolerance} ${tolerance === 1 ? 'failure' : 'failures'}`
}
