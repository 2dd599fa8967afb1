/**
 * Users know a member by its name, and the consensus engines know it by its ID. An initial member's ID is just its
 * name. A member that is added later gets a suffix: the name `d` becomes an ID such as `d-3f9a0c12b7e4`.
 *
 * @module
 */
import { isNodeId, type Membership, type NodeId } from '../../core/index.ts'
import { readContact, writeContact } from '../../member/index.ts'

/**
 * The ID of a member that was first started without `members`. It is not a valid name, so no other member can have it.
 * Such a member publishes `loneName`, until it is started with a name and an address.
 */
export const loneId = '_local'
export const loneName = 'local'

const nameForm = /^[A-Za-z0-9][\w.-]{0,31}$/
/** The suffix that follows the name in the ID of an added member. */
const idEnding = /-[\da-f]{12}$/

/** A name must not end like an ID, or `nameIn` would shorten it. */
export function isName(text: string): boolean {
  return nameForm.test(text) && isNodeId(text) && !idEnding.test(text)
}

/** Throws a `TypeError` unless a member may have this name. */
export function checkName(name: string): void {
  if (isName(name)) return
  throw new TypeError(`${JSON.stringify(name)} is not a valid member name: use up to 32 letters, digits and .-_`)
}

/** Returns the name in a member's ID. Unlike the name that a member publishes, a faulty member cannot falsify it. */
export function nameIn(id: NodeId): string {
  return id.replace(idEnding, '')
}

/** Returns the name of any member, even of one that began without a name. */
export function nameOf(id: NodeId, { contacts }: Pick<Membership, 'contacts'>): string {
  return id === loneId ? readContact(contacts[id]).name || loneName : nameIn(id)
}

/** A member that is to be added. */
export interface JoiningMember {
  readonly id: NodeId
  /** The member's name and address, in the text form that the membership stores. */
  readonly contact: string
}

/**
 * Describes a new member. The 12 hexadecimal digits (48 bits) of its suffix come from `random`, a number in [0, 1). The
 * suffix is random because a removed member's ID must never be used again, even if its name is.
 */
export function joiningMember(name: string, url: string, random: number): JoiningMember {
  const suffix = Math.floor(random * 2 ** 48).toString(16)
  return { id: `${name}-${suffix.padStart(12, '0')}`, contact: writeContact({ name, peerUrls: [url] }) }
}
