import { GrpcError } from 'synod/internal/grpc'
import { writeRange, readRangeResponse } from 'synod/internal/wire'
import type { RangeResponse } from 'synod/internal/wire'
import type { RangeRequest } from 'synod/internal/store'
import { withResolvers } from 'synod/internal/runtime'
import { CommandError, UsageError } from '../../base/exit.ts'
import type { Endpoint } from '@synod/client/internal/cluster'
import type { Client } from '../client.ts'
import { keyValueJson } from '../../terminal/output.ts'

// `synod get --agree`. An ordinary client of a PBFT cluster trusts the member that it talks to. This one queries all
// members, of which f may be Byzantine, and accepts only a result that f + 1 of them return identically.

export interface Agreement {
  readonly answer: RangeResponse
  /** At least one honest endpoint has reached this revision. */
  readonly newest: number
  /** The number of endpoints that returned this result. */
  readonly agreeing: number
  /** The number of endpoints that were asked. */
  readonly asked: number
}

interface Answered {
  readonly address: Endpoint
  readonly answer: RangeResponse
}

interface Round {
  readonly answers: readonly Answered[]
  readonly failures: readonly string[]
}

/**
 * Reads in two rounds, because members may be at different revisions. The first finds a revision that an honest member
 * has reached, and the second reads at that revision from all members and compares the results.
 */
export async function agreedRange(client: Client, request: RangeRequest): Promise<Agreement> {
  const asked = client.endpoints.length
  // This is f: PBFT needs 3f + 1 members.
  const faults = Math.floor((asked - 1) / 3)
  if (faults === 0) {
    throw new UsageError(
      `--agree: --endpoints names ${asked} of the members: name all of them, at least four, to tolerate one Byzantine fault`,
    )
  }
  refuseRepeated(client.endpoints)

  // A Byzantine member may claim any revision. Among 2f + 1 revisions, the one after the f highest lies between two
  // honest ones.
  const isEnough = (answers: readonly Answered[]): boolean => onePerMember(answers).length > 2 * faults
  const firstRound = await askAll(client, request, isEnough)
  if (!isEnough(firstRound.answers)) throw tooFew(firstRound, asked, 2 * faults + 1)
  const revisions = onePerMember(firstRound.answers)
    .map(({ answer }) => answer.header.revision)
    .toSorted((a, b) => b - a)
  const newest = revisions[faults] ?? 0

  // A requested revision of 0 means the latest.
  const revision = request.revision === 0 ? newest : request.revision
  const hasAgreement = (answers: readonly Answered[]): boolean => (groupsOf(answers)[0] ?? []).length > faults
  const secondRound = await askAll(client, { ...request, revision }, hasAgreement)
  if (secondRound.answers.length <= faults) throw tooFew(secondRound, asked, faults + 1)

  const groups = groupsOf(secondRound.answers)
  const [largest = []] = groups
  const [agreed] = largest
  if (agreed === undefined || largest.length <= faults) {
    const lines = groups.map((group) => group.map(({ address }) => address.url).join(', '))
    throw new CommandError(
      `no ${faults + 1} endpoints agree on the data at revision ${revision}. Each line lists endpoints with the same response:\n${[...lines, ...secondRound.failures].join('\n')}`,
    )
  }

  // The comparison did not cover the header, so take its revision from the first round.
  const answer = { ...agreed.answer, header: { ...agreed.answer.header, revision: newest } }
  return { answer, newest, agreeing: largest.length, asked }
}

function refuseRepeated(endpoints: readonly Endpoint[]): void {
  const addresses = endpoints.map(({ url }) => url.replace(/^https?:\/\//, ''))
  const repeated = addresses.find((address, i) => addresses.indexOf(address) !== i)
  if (repeated !== undefined)
    throw new UsageError(`--agree: --endpoints names ${repeated} more than once: name each member once`)
}

/** Keeps the first response of each member, since several addresses may lead to one member. */
function onePerMember(answers: readonly Answered[]): readonly Answered[] {
  return answers.filter((answered) => firstOfMember(answers, answered) === answered)
}

function firstOfMember(answers: readonly Answered[], answered: Answered): Answered {
  return answers.find(({ answer }) => answer.header.memberId === answered.answer.header.memberId) ?? answered
}

function tooFew({ answers, failures }: Round, asked: number, needed: number): CommandError {
  const repeated = answers.flatMap((answered) => {
    const first = firstOfMember(answers, answered)
    return first === answered ? [] : `${answered.address.url}: it claims to be the same member as ${first.address.url}`
  })
  const count = `${onePerMember(answers).length} of ${asked} endpoints responded`
  return new CommandError([`${count}, which is too few (${needed} are needed):`, ...failures, ...repeated].join('\n'))
}

/**
 * Groups equal responses, largest group first. A member counts once per group, not once overall: a Byzantine member
 * that claims an honest member's ID must not displace that member's response.
 */
function groupsOf(answers: readonly Answered[]): readonly (readonly Answered[])[] {
  const groups = new Map<string, readonly Answered[]>()
  for (const answered of answers) {
    const { kvs, count, more } = answered.answer
    const text = JSON.stringify({ kvs: kvs.map(keyValueJson), count, more })
    groups.set(text, [...(groups.get(text) ?? []), answered])
  }
  return [...groups.values()].map(onePerMember).toSorted((a, b) => b.length - a.length)
}

/** How long to wait for the remaining endpoints once there are enough responses. A Byzantine member may stay silent. */
const graceMs = 200

/** Asks all endpoints. Returns when all have responded, or `graceMs` after `isEnough` first holds. */
async function askAll(
  client: Client,
  request: RangeRequest,
  isEnough: (answers: readonly Answered[]) => boolean,
): Promise<Round> {
  const answers: Answered[] = []
  const failures: string[] = []
  const { promise: enough, resolve } = withResolvers<void>()
  let timer: NodeJS.Timeout | undefined
  const requests = client.endpoints.map(async (address) => {
    try {
      const write = (out: Parameters<typeof writeRange>[0]): void => writeRange(out, request)
      const answer = await client.askOne(address, '/etcdserverpb.KV/Range', write, readRangeResponse)
      answers.push({ address, answer })
      if (isEnough(answers)) timer ??= setTimeout(resolve, graceMs)
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error
      failures.push(`${address.url}: ${error.message}`)
    }
  })

  await Promise.race([Promise.all(requests), enough])
  clearTimeout(timer)
  return { answers, failures }
}
