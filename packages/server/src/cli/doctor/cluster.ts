import { printable } from 'synod/internal/core'
import { reportedFaultModel } from 'synod/internal/assembly/names'
import { isServedAlone } from '../cluster/served-alone.ts'
import { addressIn } from 'synod/internal/member'
import type { Member, StatusResponse } from '../../proto/message-types.ts'
import { cannotApplyError } from '../../proto/status-errors.ts'
import { parseAddress } from '../../config/addresses.ts'
import { isLoginRequired } from '../client.ts'
import type { Client, ClientOptions } from '../client.ts'
import { withLocalClient } from '../local-client.ts'
import type { LocalClient } from '../local-client.ts'
import {
  askStatus,
  isHeardByPeers,
  isUntrusted,
  isWaitingForQuorum,
  titleOfMember,
  withMemberNames,
} from '../cluster/member-status.ts'
import { lostQuorumAdvice, quorumOf, stalledRepairAdvice, waitingAdvice } from '../cluster/quorum-state.ts'
import { reportedHealth } from '../cluster/reported-health.ts'
import type { MemberStatus } from '../cluster/member-status.ts'
import { Rejected } from '@synod/client/internal/cluster'
import { hexadecimal, hasSameMembers } from '../../base/identity.ts'
import { askKnownMembers } from '../cluster/members/membership-requests.ts'
import { size } from '../../base/size.ts'
import { ok, problem, unknown, warning } from './finding.ts'
import type { Finding } from './finding.ts'
import { checkPlacement } from './placement.ts'

// Each check returns findings, which are built as `ok`, `unknown`, `warning` or `problem` from the check's name, what
// was found, and any advice.
//
// In a member's status response, `leader` is 0 if the member knows no leader. `engine` names the consensus protocol,
// such as Raft or PBFT, and is empty if the member is etcd.

/** A member that is this many entries behind gets a warning. It is about a few round trips' worth under load. */
const lagWarningEntries = 1000
/** At this lag, etcd starts to reject writes. */
const lagProblemEntries = 5000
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

const unhealthyAdvice =
  'fix the unhealthy members, and keep the others running (docs/operate/monitoring.md#member-conditions-and-fault-tolerance)'

/** The outcome of asking one address for its status: the member's `response`, or else an `error`. */
export interface Answer extends MemberStatus {
  readonly url: string
  /** How long the request took. */
  readonly ms: number
}

/** A member whose `Answer` has a response. Most checks look only at these. */
interface Responder {
  readonly name: string
  readonly url: string
  readonly response: StatusResponse
}

/**
 * The cluster checks of `synod doctor`. Asks the endpoints, and all other members that they list, for their status.
 * Reports whether each can be reached, and then what their responses show together. Changes nothing.
 */
export async function checkCluster(options: ClientOptions): Promise<Finding[]> {
  return withLocalClient(options, async (client) => {
    const endpointAnswers = await Promise.all(client.endpoints.map(async ({ url }) => askTimedStatus(client, url)))
    const members = await knownMembers(client)
    if (members === undefined) return endpointAnswers.flatMap(findingsWithoutMemberList)

    // Also ask the members that the endpoints do not cover.
    const askedUrls = new Set(endpointAnswers.map(({ url }) => url))
    const respondedIds = new Set(endpointAnswers.flatMap(({ response }) => response?.header.memberId ?? []))
    const otherUrls = members.flatMap(({ id, clientUrls: [url] }) => {
      if (url === undefined || respondedIds.has(id) || askedUrls.has(url)) return []
      const hasHostAndPort = addressIn(url) !== undefined
      return hasHostAndPort ? [url] : []
    })
    const others = await Promise.all(otherUrls.map(async (url) => askTimedStatus(client, url)))
    const answers = [...endpointAnswers, ...others]

    // A member that we cannot reach may still be running. Its peers then report that they hear from it.
    const isHeard = (url: string): boolean =>
      members.some(({ id, clientUrls }) => clientUrls.includes(url) && isHeardByPeers(id, answers))
    return [
      ...answers.map((answer) => checkReachability(answer, isHeard(answer.url), members)),
      ...clusterFindings(answers, members),
    ]
  })
}

async function askTimedStatus(client: LocalClient, url: string): Promise<Answer> {
  const began = performance.now()
  const status = await askStatus(client, parseAddress(url, 'member list'))
  return { ...status, url, ms: performance.now() - began }
}

/** Returns undefined if no member provides the list. */
async function knownMembers(client: Client): Promise<readonly Member[] | undefined> {
  try {
    return (await askKnownMembers(client)).members
  } catch (error) {
    if (error instanceof Rejected) return undefined
    throw error
  }
}

/**
 * The checks that are possible if no member has provided the member list. That does not mean that all are down: a
 * member whose data is being repaired reports its status and its errors, but refuses to list the members.
 */
function findingsWithoutMemberList(answer: Answer): Finding[] {
  const { url, response } = answer
  const reported = response === undefined ? [] : checkReportedErrors({ url, response }, [])
  const isHeard = false
  return [checkReachability(answer, isHeard, []), ...reported]
}

/** `isHeard` says whether other members report that they hear from this one. */
function checkReachability(
  { url, ms, response, error = '', refuses: hasRefused }: Answer,
  isHeard: boolean,
  members: readonly Member[],
): Finding {
  const check = `endpoint ${url}`
  if (isLoginRequired(error))
    return problem(check, 'the member is running, and requires a login', 'give --user NAME:PASSWORD')
  if (isUntrusted(error)) {
    const advice =
      "give the cluster's CA with --cacert, or check the member's certificate with `synod certificates show`"
    return problem(check, `the member is running, but this command does not trust it: ${error}`, advice)
  }
  if (isWaitingForQuorum(error))
    return problem(check, `the member is running, but cannot check permissions yet: ${error}`, waitingAdvice)
  if (hasRefused === true) {
    const advice = 'check --user and the TLS flags of this command; the member does not need a restart'
    return problem(check, `the member is running, but refused the request: ${error}`, advice)
  }
  if (response === undefined && isHeard) {
    const found = `the member is running, since its peers hear from it, but cannot be reached from here: ${error}`
    return problem(check, found, 'check the network, and its --advertise-client-urls')
  }
  if (response === undefined)
    return problem(
      check,
      `no response: ${error}`,
      'check the endpoint and the network; if the member is stopped, start it',
    )

  const release = response.engine === '' ? releaseOf(response) : `${releaseOf(response)}, engine ${response.engine}`
  const member = nameWithId(response.header.memberId, members)
  return ok(check, `member ${member}, ${roleOf(response)}, ${release}, responded in ${ms.toFixed(1)} ms`)
}

function roleOf({ leader, isLearner, header }: StatusResponse): string {
  if (isLearner) return 'learner'
  if (leader === header.memberId) return 'leader'
  return leader === 0n ? 'no leader' : 'follower'
}

/**
 * A Synod member's `version` is only the version of etcd's API that it implements. Its release is in `synodVersion`.
 */
function releaseOf({ engine, version, synodVersion }: StatusResponse): string {
  if (engine === '') return `etcd ${version}`
  return synodVersion === '' ? 'an early build of Synod' : `Synod ${synodVersion}`
}

/** Derives findings from the responses of all members together. */
export function clusterFindings(answers: readonly Answer[], members: readonly Member[]): Finding[] {
  const responders = answers.flatMap(({ url, response }) =>
    response === undefined ? [] : [{ name: nameOf(response.header.memberId, members), url, response }],
  )
  if (responders.length === 0) return [unknown('cluster', 'not checked, because no member returned its status')]

  const cluster = checkClusterIds(responders)
  if (cluster.status !== 'ok') return [cluster, unknown('quorum', 'not checked, because the clusters differ')]

  return [
    cluster,
    checkLeader(responders, members),
    checkQuorum(answers, members),
    ...checkLearners(members),
    ...checkAllAgree('engine', responders, ({ engine }) => engine),
    ...checkAllAgree('version', responders, releaseOf),
    checkLag(responders),
    ...checkPlacement(
      responders.map(({ response }) => response),
      members,
    ),
    ...responders.map(checkQuota),
    ...responders.flatMap(checkSyncTimes),
    ...responders.flatMap(checkBackups),
    ...responders.flatMap((responder) => checkReportedErrors(responder, members)),
    ...responders.flatMap((responder) => checkSilentPeers(responder, members)),
  ]
}

function checkClusterIds(responders: readonly Responder[]): Finding {
  const idOf = ({ response }: Responder): string => hexadecimal(response.header.clusterId)
  const [first = '', ...others] = new Set(responders.map(idOf))
  if (others.length === 0) return ok('cluster', `all responding members belong to cluster ${first}`)

  const descriptions = responders.map(
    (responder) => `${responder.url}: ${idOf(responder)} at revision ${responder.response.header.revision}`,
  )
  // One part of a cluster ID is derived from the initial members and the token, and another from the data that was
  // restored or imported. So the IDs themselves show which of the two differs.
  const differOnlyInData = others.every((other) => hasSameMembers(first, other))
  const advice = differOnlyInData
    ? 'their --initial-cluster and token agree, but they were not restored or imported from the same data. After a disaster recovery, stop the old members. Otherwise stop all members, move their data directories away, and import the same, newest data on each (docs/operate/migrate-from-etcd.md)'
    : 'specify the endpoints of one cluster. After a disaster recovery, stop the old members; in a new cluster, use the same --initial-cluster and token everywhere'
  return problem('cluster', `the endpoints belong to different clusters: ${descriptions.join('; ')}`, advice)
}

function checkLeader(responders: readonly Responder[], members: readonly Member[]): Finding {
  // With PBFT, a single member may ask for a new leader (a new "view") without the others joining it. It then names no
  // leader, although the others still process its requests. It is left out, so that it does not count as disagreeing.
  const leaders = new Set(responders.flatMap(({ response }) => (isServedAlone(response) ? [] : response.leader)))
  if (leaders.size > 1) {
    const opinions = responders
      .map(({ name, response }) => `${name} follows ${nameOf(response.leader, members)} in term ${response.raftTerm}`)
      .join('; ')
    return warning(
      'leader',
      `the members disagree: ${opinions}`,
      'run this again; if it persists, check the network between them',
    )
  }

  const [leader] = leaders
  // The set is empty only if every responder was left out above.
  if (leader === undefined)
    return warning(
      'leader',
      'these members are waiting for a new view, and are served by the others',
      'check all members',
    )
  if (leader === 0n) {
    return problem(
      'leader',
      'there is no leader: writes fail',
      `see "quorum"; if enough members are running, check that they can reach each other's peer ports`,
    )
  }

  const term = Math.max(...responders.flatMap(({ response }) => (response.leader === leader ? response.raftTerm : [])))
  if (responders.some(({ response }) => response.header.memberId === leader))
    return ok('leader', `${nameOf(leader, members)} is the leader in term ${term}`)
  const found = `the others follow ${nameOf(leader, members)} in term ${term}, but it does not respond`
  return warning('leader', found, 'run this again after a write; if that member is down, the others elect a new leader')
}

function nameOf(id: bigint, members: readonly Member[]): string {
  return id === 0n ? 'nobody' : printable(titleOfMember(id, members))
}

/** The name together with the ID, so that the user can find the member in logs and metrics, which show only IDs. */
function nameWithId(id: bigint, members: readonly Member[]): string {
  const name = nameOf(id, members)
  return name === hexadecimal(id) ? name : `${name} (${hexadecimal(id)})`
}

/**
 * Reports how many more members can fail before writes stop. The cases go from the worst to the best.
 *
 * Of the `voters`, some are known to be `running`. Of those, some are `repairing`: they have lost data, and cannot vote
 * until their peers have repaired them. `needed` is the size of a quorum. The quorum `isLost` if too few voters are
 * running, unless a leader shows that we merely cannot reach them.
 */
function checkQuorum(answers: readonly Answer[], members: readonly Member[]): Finding {
  const { voters, running, repairing, needed, isLost } = quorumOf(answers, members)
  const faultModel = reportedFaultModel(answers.find(({ response }) => response !== undefined)?.response?.engine)

  // There are two estimates of how many more voters may fail, and the lower one counts. One is the members' own, which
  // etcd and older Synod releases do not report. The other comes from our count of the voters.
  const { tolerance: reportedSpare = Infinity, reasons = [] } = reportedHealth(answers, members) ?? {}
  const countedSpare = running - repairing - needed
  const spareVoters = Math.min(reportedSpare, countedSpare)

  const why = reasons.length === 0 ? '' : ` (${reasons.join('; ')})`
  const damaged = repairing === 0 ? '' : ` (${repairing} cannot vote until repaired)`
  const found = `${running} of ${voters} voters are running${damaged}, ${needed} are needed`

  if (isLost) return problem('quorum', `${found}: writes fail`, lostQuorumAdvice)
  if (running < needed) {
    const unreachable = `only ${running} of ${voters} voters are reachable from here, but there is a leader, which needs ${needed}`
    return warning('quorum', unreachable, 'run this again, from a machine that can reach all members')
  }
  if (spareVoters < 0) {
    const advice = repairing > 0 ? stalledRepairAdvice(faultModel) : unhealthyAdvice
    return problem('quorum', `${found}: writes fail, because too few can store them${why}`, advice)
  }

  const margin = `${spareVoters} more ${spareVoters === 1 ? 'failure' : 'failures'} can be tolerated${why}`
  if (voters === 1) {
    return warning(
      'quorum',
      'one voter: no failure can be tolerated, and its disk holds the only copy',
      `add ${faultModel.isByzantine ? 'three' : 'two'} members: synod member add`,
    )
  }
  if (running < voters) {
    const replace = ', or replace them (docs/operate/membership.md#replace-a-member)'
    return warning('quorum', `${found}: ${margin}`, `start the missing members${faultModel.isByzantine ? '' : replace}`)
  }
  if (repairing > 0) return warning('quorum', `${found}: ${margin}`, 'stop no member until the repair is complete')
  const spareVotersIfAllHealthy = voters - needed
  if (spareVoters < spareVotersIfAllHealthy) return warning('quorum', `${found}: ${margin}`, unhealthyAdvice)
  if (voters % 2 === 0 && !faultModel.isByzantine) {
    const odd = `${voters} voters tolerate no more failures than ${voters - 1}`
    return warning('quorum', `${found}: ${margin}; ${odd}`, 'add or remove one voter')
  }
  return ok('quorum', `${found}: ${margin}`)
}

function checkLearners(members: readonly Member[]): Finding[] {
  // A member that was added as a voter is also listed as a learner at first, until it has caught up.
  const learners = members.filter(({ isLearner }) => isLearner)
  return learners.map(({ id, name }) => {
    const learner = `${nameOf(id, members)}${name === '' ? ' (not started yet)' : ''}`
    return ok('learner', `${learner} does not vote yet: run synod member promote, unless it was added as a voter`)
  })
}

/** Warns if a property that all members should share differs between them. */
function checkAllAgree(
  check: string,
  responders: readonly Responder[],
  propertyOf: (response: StatusResponse) => string,
): Finding[] {
  const values = new Set(responders.map(({ response }) => propertyOf(response)))
  if (values.size < 2) return []

  const found = responders.map(({ name, response }) => `${name}: ${propertyOf(response)}`).join('; ')
  return [warning(check, `the members differ: ${found}`, 'expected only during an upgrade: complete the upgrade')]
}

function checkLag(responders: readonly Responder[]): Finding {
  // `raftIndex` is the last committed entry, and is normally at least `raftAppliedIndex`. But just after a restore, a
  // member has applied its snapshot and reports no committed entry yet, so both count.
  const newest = Math.max(...responders.flatMap(({ response }) => [response.raftIndex, response.raftAppliedIndex]))
  const behind = responders.map(({ name, response }) => ({ name, entries: newest - response.raftAppliedIndex }))
  const worst = behind.reduce((a, b) => (b.entries > a.entries ? b : a))

  const found = `${worst.name} has applied all but ${worst.entries} of ${newest} entries`
  const advice =
    "run this again; if the lag grows, the member's disk or network is too slow, or it is fetching a snapshot (see its log)"
  if (worst.entries > lagProblemEntries) return problem('lag', found, advice)
  if (worst.entries > lagWarningEntries) return warning('lag', found, advice)
  return ok('lag', `no member is more than ${worst.entries} ${worst.entries === 1 ? 'entry' : 'entries'} behind`)
}

function checkQuota({ url, response }: Responder): Finding {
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

function checkSyncTimes({ name, url, response }: Responder): Finding[] {
  if (response.slowSyncMs < slowSyncWarningMs) return []

  const found = `${name}'s recent syncs took up to ${response.slowSyncMs} ms, and each write waits for those of a quorum`
  const advice =
    'find out what else uses this disk, or move to a faster one (docs/concepts/failures.md#all-disks-are-slow)'
  return [warning(`disk ${url}`, found, advice)]
}

function checkBackups({ name, url, response }: Responder): Finding[] {
  // The member has no backup schedule.
  if (response.backups === '') return []

  const check = `backups ${url}`
  if (response.backups === 'ok') return [ok(check, `${name} saves scheduled backups, and reports no failure`)]
  const advice = "read the member's log, and check --backup-dir and --backup-command (docs/operate/backup.md)"
  return [problem(check, `${name}'s scheduled backups are ${printable(response.backups)}`, advice)]
}

/** Alarms, and other problems that a member reports. */
function checkReportedErrors(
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

function checkSilentPeers({ url, response }: Responder, members: readonly Member[]): Finding[] {
  return response.phis
    .filter(({ phi }) => phi >= silentPhi)
    .map(({ id, phi }) => {
      const found = `${nameOf(id, members)} is silent (φ ${phi.toFixed(0)})`
      return warning(`peers ${url}`, found, 'check that it is running, and that the peer ports are reachable')
    })
}
