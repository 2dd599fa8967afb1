/**
 * Implements the changes of the membership that `Replicated` offers. They throw `Rejected` or `Unknown`, or a
 * `TypeError` for an invalid argument.
 *
 * @module
 */
import { isError, membersOf, Rejected, type MembershipChange, type NodeId } from '../../core/index.ts'
import { addressIn, readContact } from '../../member/index.ts'
import { checkName, joiningMember, nameOf, type JoiningMember } from '../base/names.ts'
import type { Replica } from '../replica.ts'

/** Options for `Replicated.addMember`. */
export interface AddMemberOptions {
  /** The new member's Ed25519 public key in PEM format. Required with `pbft`, and not allowed with other engines. */
  readonly publicKey?: string
  /**
   * Set this to false for a non-voting member. It applies every command and serves all calls, but never leads and does
   * not count toward a quorum. A cluster can have 16 of them. Default: true.
   */
  readonly votes?: boolean
}

/** Describes one member of the cluster. */
export interface MemberDetails {
  /** The member's key in the `members` option, or the name given to `addMember`. */
  readonly name: string
  /** The member's address, as `host:port`. */
  readonly address: string
  /** False for a non-voting member, and for a new voter that is still catching up. */
  readonly votes: boolean
  /** Whether it is the leader, as far as this member knows. */
  readonly leads: boolean
}

/** How this member connects to its peers, which determines what a new member needs. */
export interface PeerSettings {
  /** `https` if the members use TLS. */
  readonly scheme: 'http' | 'https'
  /** Whether the member has no port for peers. */
  readonly isLone?: boolean
  /** Under PBFT, describes a new member from its public key. Throws a `TypeError` if the key is unusable. */
  readonly withKey?: ((name: string, url: string, publicKey: string | undefined) => JoiningMember) | undefined
}

/** Lists the members of the latest committed membership that this member knows. */
export function listMembers({ member }: Replica): MemberDetails[] {
  const { committedMembership, leader } = member.status
  const { voters, contacts } = committedMembership

  return membersOf(committedMembership).map((id) => {
    const [url = ''] = readContact(contacts[id]).peerUrls
    const address = url.replace(/^https?:\/\//, '')
    return { name: nameOf(id, committedMembership), address, votes: voters.includes(id), leads: id === leader }
  })
}

export async function addMember(
  replica: Replica,
  { scheme, isLone, withKey }: PeerSettings,
  name: string,
  address: string,
  { publicKey, votes = true }: AddMemberOptions,
): Promise<void> {
  checkName(name)
  if (typeof votes !== 'boolean') throw new TypeError('votes must be true or false')

  if (isLone === true)
    throw new Rejected(
      'this member was started without `members`, so no peer can reach it: restart it with `node` and `members`',
      { code: 'fixed-members' },
    )

  const url = `${scheme}://${address}`
  if (addressIn(url) === undefined) throw new Rejected(`${address} is not host:port`, { code: 'malformed' })

  const known = listMembers(replica).find((member) => member.name === name || member.address === address)
  if (known !== undefined)
    throw new Rejected(`member ${known.name} at ${known.address} already exists`, { code: 'exists' })

  if (withKey === undefined && publicKey !== undefined)
    throw new TypeError('publicKey: only the pbft engine uses signing keys')

  const joining = withKey?.(name, url, publicKey) ?? joiningMember(name, url, replica.parts.host.random())
  await makeChange(replica, { type: votes ? 'addVoter' : 'addLearner', ...joining })
}

export async function changeMember(replica: Replica, type: 'promote' | 'remove', name: string): Promise<void> {
  await makeChange(replica, { type, id: idOf(replica, name) })
}

/** Returns the ID of the member with this name. Throws `Rejected` if there is none. */
export function idOf({ member }: Replica, name: string): NodeId {
  const { committedMembership } = member.status
  const id = membersOf(committedMembership).find((candidate) => nameOf(candidate, committedMembership) === name)
  if (id === undefined) throw new Rejected(`member ${name} does not exist`, { code: 'unknown-member' })
  return id
}

async function makeChange({ local, member }: Replica, change: MembershipChange): Promise<void> {
  const outcome = await local.change([change])

  // The engines name a member by its ID, which callers never see.
  if (outcome instanceof Rejected) {
    const name = nameOf(change.id, member.status.membership)
    throw new Rejected(outcome.message.replaceAll(change.id, name), outcome.detail)
  }
  if (isError(outcome)) throw outcome
}
