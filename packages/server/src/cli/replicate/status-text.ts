import type { ClusterStatus } from 'synod/internal/replicate/admin'
import { table } from '../../terminal/output.ts'

/** The output of `synod replicate status`. */
export function statusText(status: ClusterStatus): string {
  const { cluster, engine, machineVersion, reportedBy, problem, leader, upgrade } = status
  const rows = status.members.map(({ name, address, clientAddress, votes, condition, lag }) => [
    name,
    address ?? '-',
    clientAddress ?? '-',
    name === leader ? 'leader' : votes ? 'voter' : 'non-voter',
    condition,
    String(lag ?? '-'),
  ])
  return [
    table([['MEMBER', 'ADDRESS', 'CLIENTS', 'ROLE', 'CONDITION', 'LAG'], ...rows]),
    '',
    `cluster ${cluster} with ${engine}, machine version ${machineVersion}, as ${reportedBy} sees it`,
    ...(problem === null ? [] : [`${reportedBy} is not ready: ${problem}`]),
    ...switchLines(status),
    ...timerLines(status),
    toleranceText(status),
    `the Synod upgrade is ${upgrade.finalized ? 'finalized' : `not finalized: ${upgrade.obstacle ?? 'waiting for a quorum'}`}`,
  ].join('\n')
}

function switchLines({ blockedSwitch }: ClusterStatus): string[] {
  if (blockedSwitch === null) return []
  const { version, failed, reason } = blockedSwitch
  return [`the switch to machine version ${version} ${failed ? 'has failed' : 'is waiting'}: ${reason}`]
}

function timerLines({ timers }: ClusterStatus): string[] {
  if (timers === undefined || timers.failed + timers.waiting === 0) return []
  return [`timers: ${timers.failed} failed, ${timers.waiting} waiting for a command; see \`synod replicate timers\``]
}

function toleranceText({ tolerance }: ClusterStatus): string {
  if (tolerance < 0) return `a quorum needs ${-tolerance} more ${tolerance === -1 ? 'voter' : 'voters'}`
  return `the cluster tolerates ${tolerance === 0 ? 'no' : tolerance} ${tolerance === 1 ? 'failure' : 'failures'}`
}
