import { isSameBytes, Malformed, Writer, type Reader } from './codec.ts'
import type { Membership, NodeId } from './contract.ts'

// Creating, validating and encoding a `Membership`, which contract.ts describes.
//
// While the voters change, a membership is "joint" and has two halves: the new `voters`, and the old ones in
// `outgoing`. Learners get the log, but do not vote. A contact is a member's metadata, such as its addresses.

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
 * Whether a change of voters is under way, so that decisions need a majority of both halves (Ongaro's dissertation,
 * §4.3).
 */
export function isJoint({ outgoing }: Membership): boolean {
  return outgoing.length > 0
}

/** All members, sorted: the voters of both halves and the learners. Each of them gets the log. */
export function membersOf({ voters, outgoing, learners }: Membership): NodeId[] {
  // The usual case: the list is sorted already.
  if (outgoing.length === 0 && learners.length === 0) return [...voters]
  return [...new Set([...voters, ...outgoing, ...learners])].toSorted()
}

/**
 * A cache of encodings. Memberships never change, and the same one is written again and again: into each mark of the
 * journal, and each checkpoint.
 */
const written = new WeakMap<Membership, Uint8Array>()

/** Writes the lists, the flag, and the contacts sorted by ID, so that equal memberships have equal bytes. */
export function writeMembership(membership: Membership, out: Writer): void {
  out.raw(bytesOf(membership))
}

function bytesOf(membership: Membership): Uint8Array {
  let bytes = written.get(membership)
  if (bytes === undefined) {
    const writer = new Writer(256)
    encode(membership, writer)
    bytes = writer.control.slice(0, writer.length)
    written.set(membership, bytes)
  }
  return bytes
}

/** Whether both have the same members in the same parts with the same contacts, or both are undefined. */
export function isSameMembership(a: Membership | undefined, b: Membership | undefined): boolean {
  if (a === b) return true
  if (a === undefined || b === undefined) return false
  return isSameBytes(bytesOf(a), bytesOf(b))
}

function encode(membership: Membership, out: Writer): void {
  const { voters, outgoing, learners, learnersNext, autoLeave, joining, contacts } = membership
  for (const ids of [voters, outgoing, learners, learnersNext, joining]) out.nodes(ids)
  out.flag(autoLeave)

  const known = Object.entries(contacts).toSorted(([a], [b]) => (a < b ? -1 : 1))
  out.u32(known.length)
  for (const [id, contact] of known) {
    out.text(id)
    out.text(contact)
  }
}

/** Returns why no sequence of changes could produce this membership, or undefined if it is valid. */
export function membershipProblem(membership: Membership): string | undefined {
  const { voters, outgoing, learners, learnersNext, autoLeave, joining, contacts } = membership
  const members = new Set(membersOf(membership))
  for (const ids of [voters, outgoing, learners, learnersNext, joining]) {
    if (firstOutOfOrder(ids) !== undefined) return `members must be sorted and distinct: ${ids.join(', ')}`
  }

  const both = learners.find((id) => voters.includes(id) || outgoing.includes(id))
  if (both !== undefined) return `${both} is a learner and a voter`

  const staged = learnersNext.find((id) => !outgoing.includes(id) || voters.includes(id))
  if (staged !== undefined) return `${staged} is to become a learner, and is not an outgoing voter`

  const joins = joining.find((id) => !learners.includes(id) && !learnersNext.includes(id))
  if (joins !== undefined) return `${joins} is to become a voter, and is no learner`

  if (autoLeave && outgoing.length === 0) return 'autoLeave is set outside joint consensus'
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
 * The memberships that were read last, by their bytes. Every checkpoint of a journal repeats the same few. Each is
 * decoded once, and equal memberships are then the same object, which makes comparisons cheap.
 */
const recent: { readonly bytes: Uint8Array; readonly membership: Membership }[] = []
const recentMax = 8

/** Throws `Malformed` for a membership that is not valid. */
export function readMembership(input: Reader): Membership {
  // `skip` consumes these bytes and returns true only if they come next in the input.
  for (const { bytes, membership } of recent) if (input.skip(bytes)) return membership

  const from = input.at
  const membership = decode(input)
  recent.unshift({ bytes: input.control.slice(from, input.at), membership })
  if (recent.length > recentMax) recent.pop()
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
  const known: [NodeId, string][] = []
  for (let left = input.count(8); left > 0; left--) known.push([input.text(), input.text()])
  const misplaced = firstOutOfOrder(known.map(([id]) => id))
  if (misplaced !== undefined) throw new Malformed(`contacts must be sorted and distinct: ${misplaced}`)

  const contacts = Object.fromEntries(known)
  const membership = { voters, outgoing, learners, learnersNext, autoLeave, joining, contacts }
  const reason = membershipProblem(membership)
  if (reason !== undefined) throw new Malformed(reason)
  return membership
}
