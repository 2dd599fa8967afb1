// `synod member remove`, `promote` and `update`. Each command returns its exit code. They use etcd's API, so they also
// work against etcd.
//
// `rpc(path, request)` returns three arguments for a client's method: the path, a function that writes the request, and
// one that reads the response.

import { exitCodes } from '../../base/exit.ts'
import { rpc } from '../../proto/codec.ts'
import { parseAddresses } from '../../config/addresses.ts'
import { checkReachable } from '../../config/peer-urls.ts'
import type { Member } from '../../proto/message-types.ts'
import { withClient, type ClientOptions } from '../client.ts'
import { hexadecimal } from '../../base/identity.ts'
import { printJson, printLine } from '../../terminal/output.ts'
import { findMember, idWithName, memberJson } from './members/member-names.ts'
import {
  askConfirmedMembers,
  askEngine,
  sendMembershipChange,
  unknownChangeAdvice,
} from './members/membership-requests.ts'
import { checkPeerScheme } from './members/peer-scheme.ts'

/** What the user is told if the outcome of a change is unknown, as after a timeout. */
const changeOptions = { unknown: unknownChangeAdvice }

interface ChangedMember {
  readonly member: Member
  /** The member list after the change. */
  readonly members: readonly Member[]
}

export async function memberRemove(idOrName: string, options: ClientOptions): Promise<number> {
  const changed = await changeMembership('MemberRemove', idOrName, options)
  return printChange(changed, 'is removed. If it is running, its process will exit', options)
}

export async function memberPromote(idOrName: string, options: ClientOptions): Promise<number> {
  const changed = await changeMembership('MemberPromote', idOrName, options)
  return printChange(changed, 'is a voter', options)
}

export interface MemberUpdateOptions extends ClientOptions {
  readonly peerUrls: string
}

export async function memberUpdate(idOrName: string, options: MemberUpdateOptions): Promise<number> {
  const addresses = parseAddresses(options.peerUrls, '--peer-urls')
  for (const address of addresses) checkReachable(address, '--peer-urls')

  const peerUrls = addresses.map(({ url }) => url)
  const changed = await withClient(options, async (client) => {
    const { members: before } = await askConfirmedMembers(client)
    const member = findMember(idOrName, before)
    checkPeerScheme(addresses, before)
    // Even with PBFT, an update needs no consent from a quorum, because each member changes its own addresses.
    const call = rpc('/etcdserverpb.Cluster/MemberUpdate', { id: member.id, peerUrls })
    const { members } = await client.change(...call, changeOptions)
    return { member, members }
  })
  return printChange(changed, `now has the peer URLs ${peerUrls.join(', ')}`, options)
}

async function changeMembership(
  method: 'MemberRemove' | 'MemberPromote',
  idOrName: string,
  options: ClientOptions,
): Promise<ChangedMember> {
  return withClient(options, async (client) => {
    const { members: before } = await askConfirmedMembers(client)
    const member = findMember(idOrName, before)
    const call = rpc(`/etcdserverpb.Cluster/${method}`, { id: member.id })

    // With PBFT, a quorum must consent to a membership change, which `sendMembershipChange` arranges.
    const engine = await askEngine(client)
    const { members } = await sendMembershipChange(client, { engine, members: before }, ...call, changeOptions)
    return { member, members }
  })
}

/** Prints "member ID (NAME) `confirmation`", or JSON, and returns the exit code. */
function printChange({ member, members }: ChangedMember, confirmation: string, options: ClientOptions): number {
  if (options.json === true) printJson({ member: hexadecimal(member.id), members: members.map(memberJson) })
  else printLine(`member ${idWithName(member)} ${confirmation}`)
  return exitCodes.ok
}
