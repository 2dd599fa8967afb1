import { randomBytes } from 'node:crypto'
import { Rejected } from 'synod/internal/core'
import type { Failure, Membership, MembershipChange, NodeId } from 'synod/internal/core'
import type { Unary } from 'synod/internal/grpc'
import { writeContact, writeContactWithKey } from 'synod/internal/member'
import { addedKeyProblem } from 'synod/internal/runtime'
import { parseAddress } from '../../config/addresses.ts'
import { UsageError } from '../../base/exit.ts'
import { hexadecimal, memberWithKey } from '../../base/identity.ts'
import { decode } from '../../proto/codec.ts'
import type { Member } from '../../proto/message-types.ts'
import type { Needs } from '../parts.ts'
import { failCall, failInDoubt, refuse } from '../failures.ts'
import { badKey, invalidUrls, removedBeforeVoting, urlTaken } from '../statuses.ts'
import { readLinearizable } from '../reads.ts'

// The handlers of etcdserverpb.Cluster. The API has member IDs as 64-bit integers, and the engine as hexadecimal
// strings. A `contact` is a member's encoded metadata, such as its name and URLs.

type Parts = Needs<'config' | 'member' | 'responses'>

/** How often a strict MemberAdd checks whether the new member votes. */
const voterPollMs = 20

/**
 * With `--strict-add`, MemberAdd normally responds only when the new member votes. A client that sets this metadata to
 * `decided` gets the response as soon as the change commits. `synod member add` needs that: it prints how to start the
 * new member, so it cannot wait for that member to run.
 */
const answerWhenHeader = 'synod-answer'
/** MemberAdd metadata with the new member's public key, for engines that sign messages. */
const signerHeader = 'synod-signer'
const missingKeyReason =
  'members of this cluster sign their messages: add one with `synod member add … --signers-file …`'
const urlsMax = 8
const urlLengthMax = 256
/** As in etcd, the header of a response about members has no revision. */
const noRevision = 0

/**
 * Lists the members. A linearizable request gets the committed membership. Any other gets the newest membership in the
 * local log, committed or not, because a restarted member without a quorum cannot tell which entries are committed.
 */
export function list(etcd: Parts, call: Unary, message: Uint8Array): void {
  const { linearizable } = decode('MemberListRequest', message)
  if (linearizable) readLinearizable(etcd.member, call, () => respondWithMembers(etcd, call))
  else respondWithMembers(etcd, call, etcd.member.replica.status.membership)
}

/**
 * Adds a member. It always gets a new ID, so that no vote or acknowledgement of an earlier member can count as its own.
 * A new voter starts as a learner, without a vote, until it has caught up. With `--strict-add`, the response waits
 * until it votes.
 */
export function add(etcd: Parts, call: Unary, message: Uint8Array): void {
  const request = decode('MemberAddRequest', message)
  const peerUrls = readUrls(request.peerUrls)
  if (peerUrls === undefined) return refuse(call, invalidUrls)

  const joiningMember = identifyNewMember(etcd, call, peerUrls)
  if (joiningMember === undefined) return

  const { id, contact } = joiningMember
  const type = request.isLearner ? 'addLearner' : 'addVoter'
  reconfigure(etcd, call, { type, id, contact }, (membership) => {
    const added = { id: BigInt(`0x${id}`), name: '', peerUrls, clientUrls: [], isLearner: request.isLearner }
    const answer = (members: readonly Member[]): void =>
      call.respond(etcd.responses.encode('MemberAddResponse', { member: added, members }, noRevision))

    // `membership` is the one that this change has produced. After a wait, the current one is reported instead.
    const strict = etcd.config.strictAdd && call.metadata(answerWhenHeader) !== 'decided'
    if (strict && type === 'addVoter') waitUntilVoter(etcd, call, id, () => answer(etcd.member.members()))
    else answer(etcd.member.members(membership))
  })
}

/**
 * Chooses the new member's ID and metadata, or refuses the call and returns undefined. The ID is normally random. In
 * Byzantine mode, members sign their messages, and the ID is derived from the new member's public key. The members
 * there must each consent to the change, and this way they all consent to the same ID.
 */
function identifyNewMember(
  etcd: Parts,
  call: Unary,
  peerUrls: readonly string[],
): { readonly id: NodeId; readonly contact: string } | undefined {
  if (!etcd.member.faultModel.isByzantine) {
    // 0 is not a valid ID.
    const id = hexadecimal(randomBytes(8).readBigUInt64BE() || 1n)
    return { id, contact: writeContact({ peerUrls }) }
  }

  const key = call.metadata(signerHeader)
  if (key === undefined) {
    refuse(call, badKey, missingKeyReason)
    return undefined
  }

  const configuredKeys = Object.values(etcd.config.signing?.publicKeys ?? {})
  const problem = addedKeyProblem(key, etcd.member.replica.status.membership.contacts, configuredKeys)
  if (problem !== undefined) {
    refuse(call, badKey, problem)
    return undefined
  }

  return { id: memberWithKey(key), contact: writeContactWithKey(peerUrls, key) }
}

/** Polls until the member is a voter, is removed, or the call is cancelled. */
function waitUntilVoter(etcd: Parts, call: Unary, id: NodeId, answer: () => void): void {
  if (call.cancelled) return

  const { voters, learners } = etcd.member.replica.status.committedMembership
  if (voters.includes(id)) return answer()
  if (!learners.includes(id)) return failInDoubt(call, removedBeforeVoting)

  setTimeout(() => waitUntilVoter(etcd, call, id, answer), voterPollMs).unref()
}

export function remove(etcd: Parts, call: Unary, message: Uint8Array): void {
  const id = hexadecimal(decode('MemberRemoveRequest', message).id)
  reconfigure(etcd, call, { type: 'remove', id })
}

export function promote(etcd: Parts, call: Unary, message: Uint8Array): void {
  const id = hexadecimal(decode('MemberPromoteRequest', message).id)
  reconfigure(etcd, call, { type: 'promote', id })
}

/** Changes the peer URLs, and keeps the rest of the member's metadata. */
export function update(etcd: Parts, call: Unary, message: Uint8Array): void {
  const request = decode('MemberUpdateRequest', message)
  const peerUrls = readUrls(request.peerUrls)
  if (peerUrls === undefined) return refuse(call, invalidUrls)

  const contact = writeContact({ peerUrls })
  reconfigure(etcd, call, { type: 'update', id: hexadecimal(request.id), contact })
}

/** Proposes a membership change, and calls `done` when it has committed. By default, that responds with the members. */
function reconfigure(
  etcd: Parts,
  call: Unary,
  change: MembershipChange,
  done: (membership: Membership) => void = (membership) => respondWithMembers(etcd, call, membership),
): void {
  etcd.member.replica.change([change], (outcome) => {
    if ('membership' in outcome) done(outcome.membership)
    else if (isUrlTaken(outcome)) refuse(call, urlTaken, outcome.message)
    else failCall(call, outcome, 'write')
  })
}

/** Responds with the members. The responses of all methods except MemberAdd have the same fields as MemberList's. */
function respondWithMembers(etcd: Parts, call: Unary, membership?: Membership): void {
  call.respond(etcd.responses.encode('MemberListResponse', { members: etcd.member.members(membership) }, noRevision))
}

/**
 * Whether a change was rejected because another member has the same URL. The engine uses the code `exists` for both a
 * duplicate URL and a duplicate ID, so only its message tells them apart. kubeadm needs the difference: when it retries
 * adding a member, it treats a taken URL as success.
 */
function isUrlTaken(failure: Failure): boolean {
  return (
    failure instanceof Rejected && failure.detail.code === 'exists' && failure.message.includes('is the address of')
  )
}

/** Parses one or more `http://host:port` URLs and removes duplicates. Returns undefined if they are invalid. */
function readUrls(texts: readonly string[]): readonly string[] | undefined {
  if (texts.length === 0 || texts.length > urlsMax) return undefined
  if (texts.some((text) => text.length > urlLengthMax)) return undefined

  try {
    const addresses = texts.map((text) => parseAddress(text, 'peerURLs'))
    // Each URL must have an `explicit` scheme, `http://` or `https://`, and a port that peers can connect to.
    if (addresses.some(({ explicit, port }) => !explicit || port === 0)) return undefined
    return [...new Set(addresses.map(({ url }) => url))]
  } catch (error) {
    if (error instanceof UsageError) return undefined
    throw error
  }
}
