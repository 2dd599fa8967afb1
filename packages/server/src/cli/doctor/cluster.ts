import { printable } from 'synod/internal/core'
import { reportedFaultModel } from 'synod/internal/assembly/names'
import { isServedAlone } from '../cluster/served-alone.ts'
import { addressIn } from 'synod/internal/member'
import type { Member, StatusResponse } from '../../proto/message-types.ts'
import { cannotApplyError } from '../../proto/status-errors.ts'
import { parseAddress } from '../../config/addresses.ts'
import { wantsUser } from '../client.ts'
import type { Client, ClientOptions } from '../client.ts'
import { withLocalClient } from '../local-client.ts'
import type { LocalClient } from '../local-client.ts'
import {
  askStatus,
  isHeardByPeers,
  isUntrusted,
  isWaitingForQuorum,
  lostQuorumAdvice,
  quorumOf,
  reportedHealth,
  stalledRepairAdvice,
  titleOfMember,
  waitingAdvice,
  withMemberNames,
} from '../cluster/member-status.ts'
import type { MemberStatus } from '../cluster/member-status.ts'
import { Rejected } from '@synod/client/internal/cluster'
import { hexadecimal, hasSameMembers } from '../../base/identity.ts'
import { askKnownMembers } from '../cluster/member-commands.ts'
import { size } from '../../base/size.ts'
import { ok, problem, unknown, warning } from './finding.ts'
import type { Finding } from './finding.ts'
import { checkPlacement } from './placement.ts'

/**
 * Lag thresholds, in entries. The first is about a few round trips' worth under load. At the second, etcd starts to
 * reject writes.
 */
const lagWarning = 1000
const lagProblem = 5000
/**
 * The φ at which a peer is reported: about 600 ms of silence with the default heartbeat interval. Shorter silences are
 * normal on a busy machine, and still below the election timeout.
 */
const suspicion = 100

/** A single shorter stall is common on a shared machine. */
const slowSyncWarningMs = 500

const unhealthyAdvice =
  'fix the unhealthy members, and keep the others running (docs/operate/monitoring.md#member-conditions-and-fault-tolerance)'

/** One member's response, or the reason why there is none. */
export interface Answer extends MemberStatus {
  readonly url: string
  readonly ms: number
}

interface Account {
  readonly name: string
  readonly url: string
  readonly said: StatusResponse
}

/** Checks a running cluster through the endpoints and all members that they list. Changes nothing. */
export async function checkCluster(options: ClientOptions): Promise<Finding[]> {
  return withLocalClient(options, async (client) => {
    const asked = await Promise.all(client.endpoints.map(async ({ url }) => ask(client, url)))
    const members = await knownMembers(client)
    if (members === undefined) return asked.flatMap(findingsWithoutMembers)
    const urls = new Set(asked.map(({ url }) => url))
    const heard = new Set(asked.flatMap(({ said }) => (said === undefined ? [] : [said.header.memberId])))
    const others = members.flatMap(({ id, clientUrls: [url] }) =>
      url === undefined || heard.has(id) || urls.has(url) || addressIn(url) === undefined ? [] : [url],
    )
    const answers = [...asked, ...(await Promise.all(others.map(async (url) => ask(client, url))))]
    const isHeard = (url: string): boolean =>
      members.some(({ id, clientUrls }) => clientUrls.includes(url) && isHeardByPeers(id, answers))
    return [
      ...answers.map((answer) => reachability(answer, isHeard(answer.url), members)),
      ...clusterFindings(answers, members),
    ]
  })
}

async function ask(client: LocalClient, url: string): Promise<Answer> {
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

/** A member under repair may report its status, but refuse to list the members. Its problems still count. */
function findingsWithoutMembers(answer: Answer): Finding[] {
  const { url, said } = answer
  const reported = said === undefined ? [] : complaints({ url, said }, [])
  return [reachability(answer, false, []), ...reported]
}

function reachability(
  { url, ms, said, error = '', refuses }: Answer,
  isHeard: boolean,
  members: readonly Member[],
): Finding {
  const check = `endpoint ${url}`
  if (wantsUser(error))
    return problem(check, 'the member is running, and requires a login', 'give --user NAME:PASSWORD')
  if (isUntrusted(error)) {
    const advice =
      "give the cluster's CA with --cacert, or check the member's certificate with `synod certificates show`"
    return problem(check, `the member is running, but this command does not trust it: ${error}`, advice)
  }
  if (isWaitingForQuorum(error))
    return problem(check, `the member is running, but cannot check permissions yet: ${error}`, waitingAdvice)
  if (refuses === true) {
    const advice = 'check --user and the TLS flags of this command; the member does not need a restart'
    return problem(check, `the member is running, but refused the request: ${error}`, advice)
  }
  if (said === undefined && isHeard) {
    const found = `the member is running, since its peers hear from it, but cannot be reached from here: ${error}`
    return problem(check, found, 'check the network, and its --advertise-client-urls')
  }
  if (said === undefined)
    return problem(
      check,
      `no response: ${error}`,
      'check the endpoint and the network; if the member is stopped, start it',
    )
  const { leader, isLearner, engine, header } = said
  const role = isLearner ? 'learner' : leader === header.memberId ? 'leader' : leader === 0n ? 'no leader' : 'follower'
  const what = engine === '' ? releaseOf(said) : `${releaseOf(said)}, engine ${engine}`
  return ok(check, `member ${nameWithId(header.memberId, members)}, ${role}, ${what}, responded in ${ms.toFixed(1)} ms`)
}

/** In Synod's status, `version` is the version of etcd's API, which many releases share. */
function releaseOf({ engine, version, synodVersion }: StatusResponse): string {
  if (engine === '') return `etcd ${version}`
  return synodVersion === '' ? 'an early build of Synod' : `Synod ${synodVersion}`
}

/** Derives findings from the responses of all members together. */
export function clusterFindings(answers: readonly Answer[], members: readonly Member[]): Finding[] {
  const accounts = answers.flatMap(({ url, said }) =>
    said === undefined ? [] : [{ name: nameOf(said.header.memberId, members), url, said }],
  )
  if (accounts.length === 0) return [unknown('cluster', 'not checked, because no member returned its status')]
  const cluster = oneCluster(accounts)
  if (cluster.status !== 'ok') return [cluster, unknown('quorum', 'not checked, because the clusters differ')]
  return [
    cluster,
    agreement(accounts, members),
    quorum(answers, members),
    ...learners(members),
    ...checkEqual('engine', accounts, ({ engine }) => engine),
    ...checkEqual('version', accounts, releaseOf),
    lag(accounts),
    ...checkPlacement(
      accounts.map(({ said }) => said),
      members,
    ),
    ...accounts.map(quota),
    ...accounts.flatMap(slowDisk),
    ...accounts.flatMap(backups),
    ...accounts.flatMap((account) => complaints(account, members)),
    ...accounts.flatMap((account) => silences(account, members)),
  ]
}

function oneCluster(accounts: readonly Account[]): Finding {
  const idOf = ({ said }: Account): string => hexadecimal(said.header.clusterId)
  const [first = '', ...others] = new Set(accounts.map(idOf))
  if (others.length === 0) return ok('cluster', `all responding members belong to cluster ${first}`)
  const views = accounts.map((one) => `${one.url}: ${idOf(one)} at revision ${one.said.header.revision}`)
  return problem(
    'cluster',
    `the endpoints belong to different clusters: ${views.join('; ')}`,
    others.every((other) => hasSameMembers(first, other))
      ? 'their --initial-cluster and token agree, but they were not restored or imported from the same data. After a disaster recovery, stop the old members. Otherwise stop all members, move their data directories away, and import the same, newest data on each (docs/operate/migrate-from-etcd.md)'
      : 'specify the endpoints of one cluster. After a disaster recovery, stop the old members; in a new cluster, use the same --initial-cluster and token everywhere',
  )
}

function agreement(accounts: readonly Account[], members: readonly Member[]): Finding {
  const leaders = new Set(accounts.flatMap(({ said }) => (isServedAlone(said) ? [] : said.leader)))
  const [first] = leaders
  if (leaders.size > 1) {
    const views = accounts
      .map(({ name, said }) => `${name} follows ${nameOf(said.leader, members)} in term ${said.raftTerm}`)
      .join('; ')
    return warning(
      'leader',
      `the members disagree: ${views}`,
      'run this again; if it persists, check the network between them',
    )
  }
  if (first === undefined)
    return warning(
      'leader',
      'these members are waiting for a new view, and are served by the others',
      'check all members',
    )
  if (first === 0n) {
    return problem(
      'leader',
      'there is no leader: writes fail',
      `see "quorum"; if enough members are running, check that they can reach each other's peer ports`,
    )
  }
  const term = Math.max(...accounts.flatMap(({ said }) => (said.leader === first ? said.raftTerm : [])))
  if (accounts.some(({ said }) => said.header.memberId === first))
    return ok('leader', `${nameOf(first, members)} is the leader in term ${term}`)
  const found = `the others follow ${nameOf(first, members)} in term ${term}, but it does not respond`
  return warning('leader', found, 'run this again after a write; if that member is down, the others elect a new leader')
}

function nameOf(id: bigint, members: readonly Member[]): string {
  return id === 0n ? 'nobody' : printable(titleOfMember(id, members))
}

/** Logs and metrics show the ID, so one finding for each member gives both. */
function nameWithId(id: bigint, members: readonly Member[]): string {
  const name = nameOf(id, members)
  return name === hexadecimal(id) ? name : `${name} (${hexadecimal(id)})`
}

/** Reports how many more members can fail before writes stop. */
function quorum(answers: readonly Answer[], members: readonly Member[]): Finding {
  const { voters, running, repairing, needed, isLost } = quorumOf(answers, members)
  const faultModel = reportedFaultModel(answers.find(({ said }) => said !== undefined)?.said?.engine)
  const { tolerance = Infinity, reasons = [] } = reportedHealth(answers, members) ?? {}
  // etcd and earlier releases send no health reports, so only their own status shows a repair.
  const spare = Math.min(tolerance, running - repairing - needed)
  const why = reasons.length === 0 ? '' : ` (${reasons.join('; ')})`
  const damaged = repairing === 0 ? '' : ` (${repairing} cannot vote until repaired)`
  const found = `${running} of ${voters} voters are running${damaged}, ${needed} are needed`
  if (isLost) return problem('quorum', `${found}: writes fail`, lostQuorumAdvice)
  if (running < needed) {
    const seen = `only ${running} of ${voters} voters are reachable from here, but there is a leader, which needs ${needed}`
    return warning('quorum', seen, 'run this again, from a machine that can reach all members')
  }
  if (spare < 0) {
    const advice = repairing > 0 ? stalledRepairAdvice(faultModel) : unhealthyAdvice
    return problem('quorum', `${found}: writes fail, because too few can store them${why}`, advice)
  }
  const survives = `${spare} more ${spare === 1 ? 'failure' : 'failures'} can be tolerated${why}`
  if (voters === 1) {
    return warning(
      'quorum',
      'one voter: no failure can be tolerated, and its disk holds the only copy',
      `add ${faultModel.isByzantine ? 'three' : 'two'} members: synod member add`,
    )
  }
  if (running < voters) {
    const replace = ', or replace them (docs/operate/membership.md#replace-a-member)'
    return warning(
      'quorum',
      `${found}: ${survives}`,
      `start the missing members${faultModel.isByzantine ? '' : replace}`,
    )
  }
  if (repairing > 0) return warning('quorum', `${found}: ${survives}`, 'stop no member until the repair is complete')
  if (spare < voters - needed) return warning('quorum', `${found}: ${survives}`, unhealthyAdvice)
  if (voters % 2 === 0 && !faultModel.isByzantine) {
    const odd = `${voters} voters tolerate no more failures than ${voters - 1}`
    return warning('quorum', `${found}: ${survives}; ${odd}`, 'add or remove one voter')
  }
  return ok('quorum', `${found}: ${survives}`)
}

function learners(members: readonly Member[]): Finding[] {
  return members
    .filter(({ isLearner }) => isLearner)
    .map(({ id, name }) =>
      ok(
        'learner',
        `${nameOf(id, members)}${name === '' ? ' (not started yet)' : ''} does not vote yet: run synod member promote, unless it was added as a voter`,
      ),
    )
}

function checkEqual(check: string, accounts: readonly Account[], of: (said: StatusResponse) => string): Finding[] {
  const values = new Set(accounts.map(({ said }) => of(said)))
  if (values.size < 2) return []
  const found = accounts.map(({ name, said }) => `${name}: ${of(said)}`).join('; ')
  return [warning(check, `the members differ: ${found}`, 'expected only during an upgrade: complete the upgrade')]
}

function lag(accounts: readonly Account[]): Finding {
  // A restored member has applied its snapshot before it reports any committed entry.
  const newest = Math.max(...accounts.flatMap(({ said }) => [said.raftIndex, said.raftAppliedIndex]))
  const behind = accounts.map(({ name, said }) => ({ name, entries: newest - said.raftAppliedIndex }))
  const worst = behind.reduce((a, b) => (b.entries > a.entries ? b : a))
  const found = `${worst.name} has applied all but ${worst.entries} of ${newest} entries`
  const advice =
    "run this again; if the lag grows, the member's disk or network is too slow, or it is fetching a snapshot (see its log)"
  if (worst.entries > lagProblem) return problem('lag', found, advice)
  if (worst.entries > lagWarning) return warning('lag', found, advice)
  return ok('lag', `no member is more than ${worst.entries} ${worst.entries === 1 ? 'entry' : 'entries'} behind`)
}

function quota({ url, said }: Account): Finding {
  const { dbSize, dbSizeQuota } = said
  const check = `quota ${url}`
  if (dbSizeQuota === 0) return unknown(check, `${size(dbSize)} used; the member does not report its quota`)
  const share = dbSize / dbSizeQuota
  const found = `${size(dbSize)} of ${size(dbSizeQuota)} (${(share * 100).toFixed(0)} %)`
  const advice =
    'compact the history (synod compaction REVISION), delete unneeded keys, or raise --quota-backend-bytes on all members'
  if (share >= 1) return problem(check, `${found}: writes are rejected`, advice)
  return share >= 0.8 ? warning(check, found, advice) : ok(check, found)
}

function slowDisk({ name, url, said }: Account): Finding[] {
  if (said.slowSyncMs < slowSyncWarningMs) return []
  const found = `${name}'s recent syncs took up to ${said.slowSyncMs} ms, and each write waits for those of a quorum`
  const advice =
    'find out what else uses this disk, or move to a faster one (docs/concepts/failures.md#all-disks-are-slow)'
  return [warning(`disk ${url}`, found, advice)]
}

function backups({ name, url, said }: Account): Finding[] {
  if (said.backups === '') return []
  const check = `backups ${url}`
  if (said.backups === 'ok') return [ok(check, `${name} saves scheduled backups, and reports no failure`)]
  const advice = "read the member's log, and check --backup-dir and --backup-command (docs/operate/backup.md)"
  return [problem(check, `${name}'s scheduled backups are ${printable(said.backups)}`, advice)]
}

/** Alarms, and other problems that a member reports. */
function complaints({ url, said }: Pick<Account, 'url' | 'said'>, members: readonly Member[]): Finding[] {
  return said.errors.map((error) => {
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

function silences({ url, said }: Account, members: readonly Member[]): Finding[] {
  return said.phis
    .filter(({ phi }) => phi >= suspicion)
    .map(({ id, phi }) => {
      const found = `${nameOf(id, members)} is silent (φ ${phi.toFixed(0)})`
      return warning(`peers ${url}`, found, 'check that it is running, and that the peer ports are reachable')
    })
}
