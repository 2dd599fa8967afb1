import { Rejected } from '@synod/client/internal/cluster'
import { Code } from 'synod/internal/grpc'
import { exitCodes } from '../../../base/exit.ts'
import { rpc } from '../../../proto/codec.ts'
import type { ClientOptions } from '../../client.ts'
import { hexadecimal } from '../../../base/identity.ts'
import { requireLeader, withLocalClient } from '../../local-client.ts'
import type { LocalClient } from '../../local-client.ts'
import { printJson, printLine, printWarning, table } from '../../../terminal/output.ts'
import { memberJson } from './member-names.ts'
import { askKnownMembers, type MembersResponse } from './membership-requests.ts'

// `synod member list`.

export interface MemberListOptions extends ClientOptions {
  readonly serializable?: boolean
}

/**
 * An operator needs the member list most when there is no quorum. So if no quorum confirms the list, this falls back to
 * what one member knows. `requireLeader` makes a member without a leader fail at once, instead of waiting for one.
 */
async function askConfirmedOrKnownMembers(client: LocalClient): Promise<MembersResponse> {
  const call = rpc('/etcdserverpb.Cluster/MemberList', { linearizable: true })
  // An undefined timeout stands for the time that is left until the command's deadline.
  const defaultTimeout = undefined
  try {
    return await client.firstResponse(async (endpoint) =>
      client.askOne(endpoint, ...call, defaultTimeout, requireLeader),
    )
  } catch (error) {
    if (!(error instanceof Rejected) || error.code !== Code.unavailable) throw error
  }

  const known = await askKnownMembers(client)
  printWarning('this list may be stale, because no quorum confirmed it')
  return known
}

export async function memberList(options: MemberListOptions): Promise<number> {
  const ask = options.serializable === true ? askKnownMembers : askConfirmedOrKnownMembers
  const { header, members } = await withLocalClient(options, ask)

  if (options.json === true) {
    printJson({ clusterId: hexadecimal(header.clusterId), members: members.map(memberJson) })
    return exitCodes.ok
  }

  const rows = members.map(({ id, name, peerUrls, clientUrls, isLearner }) => [
    hexadecimal(id),
    name,
    isLearner ? 'learner' : 'voter',
    peerUrls.join(','),
    clientUrls.join(','),
  ])
  printLine(table([['ID', 'NAME', 'ROLE', 'PEERS', 'CLIENTS'], ...rows]))
  return exitCodes.ok
}
