import type { Endpoint } from '@synod/client/internal/cluster'
import { GrpcError } from 'synod/internal/grpc'
import { CommandError, exitCodes } from '../../../base/exit.ts'
import { rpc } from '../../../proto/codec.ts'
import type { Member } from '../../../proto/message-types.ts'
import { networkAddressIn } from '../../../config/addresses.ts'
import { withClient, type Client, type ClientOptions } from '../../client.ts'
import { hexadecimal } from '../../../base/identity.ts'
import { printJson, printLine } from '../../../terminal/output.ts'
import { findMember, idWithName } from './member-names.ts'
import { askConfirmedMembers } from './membership-requests.ts'

// `synod move-leader`.

/** Ends the error message for a transfer of leadership whose outcome is unknown. */
const unknownTransferAdvice = 'leadership may still move. Check `synod status --cluster`.'

/** Finds the leader and asks it to transfer leadership. */
export async function moveLeader(target: string, options: ClientOptions): Promise<number> {
  const member = await withClient(options, async (client) => {
    const { members } = await askConfirmedMembers(client)
    const found = findMember(target, members)

    const leader = await findLeader(client, members)
    const call = rpc('/etcdserverpb.Maintenance/MoveLeader', { target: found.id })
    await client.changeAt(leader, ...call, { unknown: unknownTransferAdvice })
    return found
  })

  if (options.json === true) printJson({ leader: hexadecimal(member.id) })
  else printLine(`member ${idWithName(member)} is the leader`)
  return exitCodes.ok
}

async function findLeader(client: Client, members: readonly Member[]): Promise<Endpoint> {
  const advertised = members.flatMap(({ clientUrls }) => networkAddressIn(clientUrls) ?? [])
  const addresses = [...client.endpoints, ...advertised]
  // Ask all members at once, because a frozen one would use up the command timeout.
  const attempts = addresses.map(async (address) => ((await isLeader(client, address)) ? address : undefined))
  const leader = await firstDefined(attempts)
  if (leader === undefined) throw new CommandError('no leader was found: check `synod status --cluster`')
  return leader
}

/** Resolves with the first defined result, or with undefined if there is none. */
async function firstDefined<Result>(attempts: readonly Promise<Result | undefined>[]): Promise<Result | undefined> {
  return new Promise((resolve, reject) => {
    const resolveIfDefined = (result: Result | undefined): void => {
      if (result !== undefined) resolve(result)
    }
    for (const attempt of attempts) attempt.then(resolveIfDefined, reject)
    void Promise.allSettled(attempts).then(() => resolve(undefined))
  })
}

/** An unreachable member counts as not leading, since it could not be asked to transfer leadership either. */
async function isLeader(client: Client, address: Endpoint): Promise<boolean> {
  try {
    const { leader, header } = await client.askOne(address, ...rpc('/etcdserverpb.Maintenance/Status'))
    return leader === header.memberId
  } catch (error) {
    if (error instanceof GrpcError) return false
    throw error
  }
}
