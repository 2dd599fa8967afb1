import { isServedAlone } from '../../cluster/served-alone.ts'
import type { Member, StatusResponse } from '../../../proto/message-types.ts'
import { hasSameMembers, hexadecimal } from '../../../base/identity.ts'
import { ok, problem, unknown, warning } from '../finding.ts'
import type { Finding } from '../finding.ts'
import { checkPlacement } from '../placement.ts'
import { nameOf, releaseOf, type Answer, type Responder } from './answer.ts'
import { checkBackups, checkQuota, checkReportedErrors, checkSilentPeers, checkSyncTimes } from './member-checks.ts'
import { checkQuorum } from './quorum.ts'

// The checks of `synod doctor` that compare the status of a cluster's members. Each result is a finding, built as `ok`,
// `unknown`, `warning` or `problem` from the check's name, what was found, and any advice.
//
// In a member's status, `leader` is 0 if the member knows no leader.

/** A member that is this many entries behind gets a warning. It is about a few round trips' worth under load. */
const lagWarningEntries = 1000
/** At this lag, etcd starts to reject writes. */
const lagProblemEntries = 5000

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
