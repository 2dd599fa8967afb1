// `synod member remove`, `promote` and `update`. Each command returns its exit code. They use etcd's API, so they also
// work against etcd.
//
// `rpc(path, request)` returns three arguments for a client's method: the path, a function that writes the request, and
// one that reads the response.

import { exitCodes } from '../../base/exit.ts'
import { rpc } from '../../proto/codec.ts'
import { parseAddresses } from '../../config/addresses.ts'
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

export async function memberRemove(member: string, options: ClientOptions): Promise<number> {
  return runMemberCommand(member, options, 'MemberRemove', 'is removed. If it is running, its process will exit')
}

export async function memberPromote(member: string, options: ClientOptions): Promise<number> {
  return runMemberCommand(member, options, 'MemberPromote', 'is a voter')
}

export interface MemberUpdateOptions extends ClientOptions {
  readonly peerUrls: string
}

export async function memberUpdate(member: string, options: MemberUpdateOptions): Promise<number> {
  const peerUrls = parseAddresses(options.peerUrls, '--peer-urls').map(({ url }) => url)
  const confirmation = `now has the peer URLs ${peerUrls.join(', ')}`
  return runMemberCommand(member, options, 'MemberUpdate', confirmation, peerUrls)
}

/**
 * The common part of `remove`, `promote` and `update`: finds the member, sends the request, and prints the result as
 * "member ID (NAME) `confirmation`". `peerUrls` is only for an update.
 */
async function runMemberCommand(
  idOrName: string,
  options: ClientOptions,
  method: 'MemberRemove' | 'MemberPromote' | 'MemberUpdate',
  confirmation: string,
  peerUrls?: readonly string[],
): Promise<number> {
  const { member, members } = await withClient(options, async (client) => {
    const { members: before } = await askConfirmedMembers(client)
    const found = findMember(idOrName, before)
    const request = { id: found.id, peerUrls }
    const call = rpc(`/etcdserverpb.Cluster/${method}`, request)
    const changeOptions = { unknown: unknownChangeAdvice }

    // With PBFT, a quorum must consent to a membership change, which `sendMembershipChange` arranges. An update needs
    // no consent, because each member changes its own addresses.
    if (method === 'MemberUpdate') {
      const updated = await client.change(...call, changeOptions)
      return { member: found, ...updated }
    }

    const engine = await askEngine(client)
    const response = await sendMembershipChange(client, { engine, members: before }, ...call, changeOptions)
    return { member: found, ...response }
  })

  if (options.json === true) printJson({ member: hexadecimal(member.id), members: members.map(memberJson) })
  else printLine(`member ${idWithName(member)} ${confirmation}`)
  return exitCodes.ok
}
