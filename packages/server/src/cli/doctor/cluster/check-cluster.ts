import { addressIn } from 'synod/internal/member'
import type { Member, StatusResponse } from '../../../proto/message-types.ts'
import { parseAddress } from '../../../config/addresses.ts'
import { isLoginRequired } from '../../client.ts'
import type { Client, ClientOptions } from '../../client.ts'
import { withLocalClient } from '../../local-client.ts'
import type { LocalClient } from '../../local-client.ts'
import { askStatus, isHeardByPeers, isUntrusted, isWaitingForQuorum } from '../../cluster/member-status.ts'
import { waitingAdvice } from '../../cluster/quorum-state.ts'
import { Rejected } from '@synod/client/internal/cluster'
import { askKnownMembers } from '../../cluster/members/membership-requests.ts'
import { ok, problem } from '../finding.ts'
import type { Finding } from '../finding.ts'
import { nameWithId, releaseOf, type Answer } from './answer.ts'
import { clusterFindings } from './findings.ts'
import { checkReportedErrors } from './member-checks.ts'

// Collects the status of a cluster's members for `synod doctor`, and reports which of them can be reached. Each result
// is a finding, built as `ok`, `warning` or `problem` from the check's name, what was found, and any advice.

/**
 * The cluster checks of `synod doctor`. Asks the endpoints, and all other members that they list, for their status.
 * Reports whether each can be reached, and then what their responses show together. Changes nothing.
 */
export async function checkCluster(options: ClientOptions): Promise<Finding[]> {
  return withLocalClient(options, async (client) => {
    const endpointAnswers = await Promise.all(client.endpoints.map(async ({ url }) => askTimedStatus(client, url)))
    const members = await knownMembers(client)
    if (members === undefined) return endpointAnswers.flatMap(findingsWithoutMemberList)

    const otherUrls = urlsNotYetAsked(members, endpointAnswers)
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

/** Returns a client URL for each member that the endpoints do not cover. */
function urlsNotYetAsked(members: readonly Member[], endpointAnswers: readonly Answer[]): string[] {
  const askedUrls = new Set(endpointAnswers.map(({ url }) => url))
  const respondedIds = new Set(endpointAnswers.flatMap(({ response }) => response?.header.memberId ?? []))
  return members.flatMap(({ id, clientUrls: [url] }) => {
    if (url === undefined) return []
    const isCovered = respondedIds.has(id) || askedUrls.has(url)
    if (isCovered) return []
    const hasHostAndPort = addressIn(url) !== undefined
    return hasHostAndPort ? [url] : []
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
