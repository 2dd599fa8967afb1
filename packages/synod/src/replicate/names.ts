/**
 * Users know a member by its name, and the engines by its ID. An initial member's ID is its name. An added member's ID
 * has a suffix, as in `d-3f9a0c12b7e4`.
 *
 * @module
 */
import { isNodeId, type NodeId } from '../core/index.ts'
import { writeContact } from '../member/index.ts'

const nameForm = /^[A-Za-z0-9][\w.-]{0,31}$/
/** The suffix that follows the name in the ID of an added member. */
const idEnding = /-[\da-f]{12}$/

/** Throws a `TypeError` unless a member may have this name. */
export function checkName(name: string): void {
  if (nameForm.test(name) && isNodeId(name) && !idEnding.test(name)) return
  throw new TypeError(`${JSON.stringify(name)} is not a valid member name: use up to 32 letters, digits and .-_`)
}

/** Returns the name in a member's ID. The name that a member publishes is ignored, since the member may be faulty. */
export function nameIn(id: NodeId): string {
  return id.replace(idEnding, '')
}

/** A member that is to be added. */
export interface JoiningMember {
  readonly id: NodeId
  /** The member's name and address, in the text form that the membership stores. */
  readonly contact: string
}

/**
 * Describes a new member, whose ID ends in 12 hexadecimal digits (48 bits) taken from `random`, a number in [0, 1).
 * Each ID is new, because a removed member must never return under its old one.
 */
export function joiningMember(name: string, url: string, random: number): JoiningMember {
  const suffix = Math.floor(random * 2 ** 48).toString(16)
  return { id: `${name}-${suffix.padStart(12, '0')}`, contact: writeContact({ name, peerUrls: [url] }) }
}
