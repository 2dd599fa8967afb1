import { isSameBytes, Malformed, Writer, type Reader } from './codec.ts'
import type { Membership, NodeId } from './contract.ts'

// Creating, validating and encoding a `Membership`. It has these fields:
//
// - `voters`: the members that take part in elections and commits.
// - `outgoing`: the old voters, while the voters are changing. The membership is then called _joint_.
// - `learners`: members that receive the log, but do not vote.
// - `learnersNext`: outgoing voters that become learners when the joint membership ends.
// - `autoLeave`: whether the leader ends the joint membership by itself.
// - `joining`: learners, current or next, that are promoted to voters once they have caught up.
// - `contacts`: each member's metadata, such as its addresses.

/** Creates a membership with these voters, given in any order, and no learners. Contacts of other nodes are ignored. */
export function simpleMembership(
  voters: readonly NodeId[],
  contacts: Readonly<Record<NodeId, string>> = {},
): Membership {
  const sorted = [...new Set(voters)].toSorted()
  return {
    voters: sorted,
    outgoing: [],
    learners: [],
    learnersNext: [],
    autoLeave: false,
    joining: [],
    contacts: Object.fromEntries(Object.entries(contacts).filter(([id]) => sorted.includes(id))),
  }
}

/**
 * Whether the voters are changing, so that a decision needs a majority of both the old and the new voters (Ongaro's
 * dissertation, §4.3).
 */
export function isJoint({ outgoing }: Membership): boolean {
  return outgoing.length > 0
}

/** Returns everyone who receives the log, sorted: the voters, the outgoing voters and the learners. */
export function membersOf({ voters, outgoing, learners }: Membership): NodeId[] {
  // Usually there are only voters, and their list is sorted already.
  if (outgoing.length === 0 && learners.length === 0) return [...voters]
  return [...new Set([...voters, ...outgoing, ...learners])].toSorted()
}

/**
 * The bytes of each membership that has been encoded. A membership is immutable, and the journal writes the same one
 * again and again.
 */
const encodings = new WeakMap<Membership, Uint8Array>()

/** Writes a membership. Equal memberships give equal bytes, because all lists and the contacts are sorted. */
export function writeMembership(membership: Membership, out: Writer): void {
  out.raw(bytesOf(membership))
}

function bytesOf(membership: Membership): Uint8Array {
  let bytes = encodings.get(membership)
  if (bytes === undefined) {
    // 256 bytes is only the initial capacity.
    const writer = new Writer(256)
    encode(membership, writer)
    bytes = writer.written.slice()
    encodings.set(membership, bytes)
  }
  return bytes
}

/** Whether both have the same members with the same roles and contacts, or both are undefined. */
export function isSameMembership(a: Membership | undefined, b: Membership | undefined): boolean {
  if (a === b) return true
  if (a === undefined || b === undefined) return false
  return isSameBytes(bytesOf(a), bytesOf(b))
}

function encode(membership: Membership, out: Writer): void {
  const { voters, outgoing, learners, learnersNext, autoLeave, joining, contacts } = membership
  for (const ids of [voters, outgoing, learners, learnersNext, joining]) out.nodes(ids)
  out.flag(autoLeave)

  const sortedContacts = Object.entries(contacts).toSorted(([a], [b]) => (a < b ? -1 : 1))
  out.u32(sortedContacts.length)
  for (const [id, contact] of sortedContacts) {
    out.text(id)
    out.text(contact)
  }
}

/** Returns why no sequence of changes could produce this membership, or undefined if it is valid. */
export function membershipProblem(membership: Membership): string | undefined {
  const { voters, outgoing, learners, learnersNext, autoLeave, joining, contacts } = membership
  for (const ids of [voters, outgoing, learners, learnersNext, joining]) {
    if (firstOutOfOrder(ids) !== undefined) return `members must be sorted and distinct: ${ids.join(', ')}`
  }

  const votingLearner = learners.find((id) => voters.includes(id) || outgoing.includes(id))
  if (votingLearner !== undefined) return `${votingLearner} is a learner and a voter`

  // Only an old voter that is not among the new voters can be waiting to become a learner.
  const wronglyDemoted = learnersNext.find((id) => !outgoing.includes(id) || voters.includes(id))
  if (wronglyDemoted !== undefined) return `${wronglyDemoted} is to become a learner, and is not an outgoing voter`

  const wronglyJoining = joining.find((id) => !learners.includes(id) && !learnersNext.includes(id))
  if (wronglyJoining !== undefined) return `${wronglyJoining} is to become a voter, and is no learner`

  if (autoLeave && outgoing.length === 0) return 'autoLeave is set outside joint consensus'

  const members = new Set(membersOf(membership))
  const nonMember = Object.keys(contacts).find((id) => !members.has(id))
  return nonMember === undefined ? undefined : `${nonMember} has contact information, but is not a member`
}

/** The first ID that is not greater than the one before it. */
function firstOutOfOrder(ids: readonly NodeId[]): NodeId | undefined {
  let previous: NodeId | undefined
  for (const id of ids) {
    if (previous !== undefined && id <= previous) return id
    previous = id
  }
  return undefined
}

/**
 * The memberships that were decoded last, newest first. A journal repeats the same few many times. With this cache each
 * is decoded once, and equal memberships are the same object, which makes comparing them cheap.
 */
const recentlyRead: { readonly bytes: Uint8Array; readonly membership: Membership }[] = []
const recentlyReadMax = 8

/** Reads a membership. Throws `Malformed` if it is not valid. */
export function readMembership(input: Reader): Membership {
  for (const { bytes, membership } of recentlyRead) {
    // If the input continues with exactly these bytes, `skip` consumes them and returns true.
    if (input.skip(bytes)) return membership
  }

  const from = input.at
  const membership = decode(input)
  recentlyRead.unshift({ bytes: input.control.slice(from, input.at), membership })
  if (recentlyRead.length > recentlyReadMax) recentlyRead.pop()
  return membership
}

function decode(input: Reader): Membership {
  const voters = input.nodes()
  const outgoing = input.nodes()
  const learners = input.nodes()
  const learnersNext = input.nodes()
  const joining = input.nodes()
  const autoLeave = input.flag()

  // Each contact takes at least 8 bytes: the lengths of its ID and of its text.
  const contactEntries: [NodeId, string][] = []
  for (let left = input.count(8); left > 0; left--) contactEntries.push([input.text(), input.text()])
  const misplaced = firstOutOfOrder(contactEntries.map(([id]) => id))
  if (misplaced !== undefined) throw new Malformed(`contacts must be sorted and distinct: ${misplaced}`)

  const contacts = Object.fromEntries(contactEntries)
  const membership = { voters, outgoing, learners, learnersNext, autoLeave, joining, contacts }
  const reason = membershipProblem(membership)
  if (reason !== undefined) throw new Malformed(reason)
  return membership
}
