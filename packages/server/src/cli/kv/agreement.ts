import { GrpcError } from 'synod/internal/grpc'
import { writeRange, readRangeResponse } from 'synod/internal/wire'
import type { ProtoWriter, RangeResponse } from 'synod/internal/wire'
import type { RangeRequest } from 'synod/internal/store'
import { withResolvers } from 'synod/internal/runtime'
import { CommandError, UsageError } from '../../base/exit.ts'
import type { Endpoint } from '@synod/client/internal/cluster'
import type { Client } from '../client.ts'
import { keyValueJson } from '../../terminal/output.ts'

// `synod get --agree`. An ordinary client of a PBFT cluster trusts the member that it talks to. This one asks all
// members. Up to f of them may be Byzantine, that is, they may lie. So a result is accepted only if f + 1 members
// return it, because at least one of those is honest.

/** The result of a read on which enough members agree. */
export interface Agreement {
  readonly answer: RangeResponse
  /** The newest revision that at least one honest member is known to have reached. */
  readonly newest: number
  /** The number of endpoints that returned this result. */
  readonly agreeing: number
  /** The number of endpoints that were asked. */
  readonly asked: number
}

/** A response, and the endpoint that sent it. */
interface Reply {
  readonly endpoint: Endpoint
  readonly response: RangeResponse
}

/** The result of sending one request to all endpoints. */
interface Round {
  readonly replies: readonly Reply[]
  /** An error message for each endpoint whose call failed. */
  readonly failures: readonly string[]
}

/**
 * Reads in two rounds. Even honest members may be at different revisions, so their latest data cannot be compared.
 * The first round therefore only chooses a revision, and the second compares the members' data at that revision.
 */
export async function agreedRange(client: Client, request: RangeRequest): Promise<Agreement> {
  const asked = client.endpoints.length
  // PBFT needs 3f + 1 members to tolerate f Byzantine ones.
  const f = Math.floor((asked - 1) / 3)
  if (f === 0) {
    throw new UsageError(
      `--agree: --endpoints names ${asked} of the members: name all of them, at least four, to tolerate one Byzantine fault`,
    )
  }
  refuseRepeatedEndpoints(client.endpoints)

  // Round 1: collect the revisions of at least 2f + 1 members.
  const hasEnoughMembers = (replies: readonly Reply[]): boolean => onePerMember(replies).length > 2 * f
  const firstRound = await askAll(client, request, hasEnoughMembers)
  if (!hasEnoughMembers(firstRound.replies)) throw tooFewResponses(firstRound, asked, 2 * f + 1)
  const newest = trustworthyRevision(firstRound.replies, f)

  // Round 2: read at one revision, until f + 1 members return the same data. In a request, 0 means the latest revision.
  const revision = request.revision === 0 ? newest : request.revision
  const hasAgreement = (replies: readonly Reply[]): boolean => largestGroup(replies).length > f
  const secondRound = await askAll(client, { ...request, revision }, hasAgreement)
  if (secondRound.replies.length <= f) throw tooFewResponses(secondRound, asked, f + 1)

  const largest = largestGroup(secondRound.replies)
  const [agreed] = largest
  if (agreed === undefined || largest.length <= f) throw disagreement(secondRound, revision, f + 1)

  // Headers were not compared, so this one may have a false revision. Replace that with the one from round 1.
  const answer = { ...agreed.response, header: { ...agreed.response.header, revision: newest } }
  return { answer, newest, agreeing: largest.length, asked }
}

/**
 * Chooses a revision from the replies of at least 2f + 1 members, by skipping the f highest. At least f + 1 members
 * then claim the chosen revision or a higher one, and at least f + 1 claim it or a lower one. Each of these two groups
 * has an honest member, so liars cannot push the choice outside the range of the honest members' revisions.
 */
function trustworthyRevision(replies: readonly Reply[], f: number): number {
  const highestFirst = onePerMember(replies)
    .map(({ response }) => response.header.revision)
    .toSorted((a, b) => b - a)
  return highestFirst[f] ?? 0
}

function refuseRepeatedEndpoints(endpoints: readonly Endpoint[]): void {
  const addresses = endpoints.map(({ url }) => url.replace(/^https?:\/\//, ''))
  const repeated = addresses.find((address, i) => addresses.indexOf(address) !== i)
  if (repeated !== undefined)
    throw new UsageError(`--agree: --endpoints names ${repeated} more than once: name each member once`)
}

/** Keeps the first reply of each member. Several addresses may lead to one member, which must not count twice. */
function onePerMember(replies: readonly Reply[]): readonly Reply[] {
  return replies.filter((reply) => firstFromSameMember(replies, reply) === reply)
}

/** The first of `replies` that has the same member ID as `reply`. That may be `reply` itself. */
function firstFromSameMember(replies: readonly Reply[], reply: Reply): Reply {
  return replies.find(({ response }) => response.header.memberId === reply.response.header.memberId) ?? reply
}

function largestGroup(replies: readonly Reply[]): readonly Reply[] {
  return groupByData(replies)[0] ?? []
}

/**
 * Groups the replies that have the same data, largest group first.
 *
 * Repeated member IDs are removed only after grouping. Otherwise a Byzantine member could reply early under an honest
 * member's ID, and the honest reply would be discarded as a repetition.
 */
function groupByData(replies: readonly Reply[]): readonly (readonly Reply[])[] {
  const groups = new Map<string, readonly Reply[]>()
  for (const reply of replies) {
    const { kvs, count, more } = reply.response
    const data = JSON.stringify({ kvs: kvs.map(keyValueJson), count, more })
    groups.set(data, [...(groups.get(data) ?? []), reply])
  }
  return [...groups.values()].map(onePerMember).toSorted((a, b) => b.length - a.length)
}

/** How long to wait for the remaining endpoints once there are enough replies. A Byzantine member may stay silent. */
const graceMs = 200

/** Asks all endpoints. Returns when all calls have ended, or `graceMs` after `isEnough` first holds. */
async function askAll(
  client: Client,
  request: RangeRequest,
  isEnough: (replies: readonly Reply[]) => boolean,
): Promise<Round> {
  const replies: Reply[] = []
  const failures: string[] = []
  const { promise: graceEnded, resolve: endGrace } = withResolvers<void>()
  let graceTimer: NodeJS.Timeout | undefined

  const calls = client.endpoints.map(async (endpoint) => {
    try {
      const encodeRequest = (out: ProtoWriter): void => writeRange(out, request)
      const response = await client.askOne(endpoint, '/etcdserverpb.KV/Range', encodeRequest, readRangeResponse)
      replies.push({ endpoint, response })
      if (isEnough(replies)) graceTimer ??= setTimeout(endGrace, graceMs)
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error
      failures.push(`${endpoint.url}: ${error.message}`)
    }
  })

  await Promise.race([Promise.all(calls), graceEnded])
  clearTimeout(graceTimer)
  return { replies, failures }
}

/** The error for a round in which too few distinct members replied. It says why each other endpoint does not count. */
function tooFewResponses({ replies, failures }: Round, asked: number, needed: number): CommandError {
  const duplicates = replies.flatMap((reply) => {
    const first = firstFromSameMember(replies, reply)
    return first === reply ? [] : `${reply.endpoint.url}: it claims to be the same member as ${first.endpoint.url}`
  })
  const count = `${onePerMember(replies).length} of ${asked} endpoints responded`
  return new CommandError([`${count}, which is too few (${needed} are needed):`, ...failures, ...duplicates].join('\n'))
}

/** The error for a round in which enough members replied, but with different data. */
function disagreement({ replies, failures }: Round, revision: number, needed: number): CommandError {
  const lines = groupByData(replies).map((group) => group.map(({ endpoint }) => endpoint.url).join(', '))
  return new CommandError(
    `no ${needed} endpoints agree on the data at revision ${revision}. Each line lists endpoints with the same response:\n${[...lines, ...failures].join('\n')}`,
  )
}
