import { Rejected } from '@synod/client/internal/cluster'
import { reportedFaultModel } from 'synod/internal/assembly/names'
import { isInstance } from 'synod/internal/core'
import { CommandError, messageOf, UsageError } from '../../../base/exit.ts'
import { rpc } from '../../../proto/codec.ts'
import type { Decoded, Member } from '../../../proto/message-types.ts'
import type { Client } from '../../client.ts'

// The requests that the `member` commands share. `rpc(path, request)` returns three arguments for a client's method:
// the path, a function that writes the request, and one that reads the response.

export type MembersResponse = Decoded<'MemberListResponse'>

/** Gets the committed membership with a linearizable read. */
export async function askConfirmedMembers(client: Client): Promise<MembersResponse> {
  return client.ask(...rpc('/etcdserverpb.Cluster/MemberList', { linearizable: true }))
}

/** Gets one member's view of the membership. It needs no leader, but may include removed members. */
export async function askKnownMembers(client: Client): Promise<MembersResponse> {
  return client.ask(...rpc('/etcdserverpb.Cluster/MemberList'))
}

/** Returns the name of the cluster's consensus engine, or an empty string if the cluster runs etcd. */
export async function askEngine(client: Client): Promise<string> {
  const { engine } = await client.ask(...rpc('/etcdserverpb.Maintenance/Status'))
  return engine
}

/** Ends the error message for a membership change whose outcome is unknown. */
export const unknownChangeAdvice =
  'the change may have been made, or may still be. Check `synod member list` before you retry.'

/**
 * Sends a membership change. The arguments after the second are those of `client.change`.
 *
 * With most engines, that is one request to any member. With PBFT, each member must be asked separately to consent, and
 * the change takes effect once a quorum has. The request then goes to all endpoints, and the first success is returned.
 */
export async function sendMembershipChange<Answer>(
  client: Client,
  { engine, members }: { readonly engine: string; readonly members: readonly Member[] },
  ...[path, write, read, options]: Parameters<typeof client.change<Answer>>
): Promise<Answer> {
  const { isByzantine, quorum } = reportedFaultModel(engine)
  if (!isByzantine) return client.change(path, write, read, options)

  const voters = members.filter(({ isLearner }) => !isLearner).length
  const needed = quorum(voters)
  if (client.endpoints.length < needed)
    throw new UsageError(
      `--endpoints names ${client.endpoints.length} of the members, and ${needed} of ${voters} must consent to this change: name all of them`,
    )

  const asked = client.endpoints.map(async (endpoint) => client.changeAt(endpoint, path, write, read, options))
  try {
    return await Promise.any(asked)
  } catch (error) {
    const failures: readonly unknown[] = isInstance(error, AggregateError) ? error.errors : [error]
    // All have failed. If any outcome is unknown, the change may still happen, so that error must be the one reported.
    const notRejected = failures.find((failure) => !(failure instanceof Rejected))
    if (notRejected !== undefined) throw notRejected
    throw new CommandError(failures.map((failure) => messageOf(failure)).join('\n'))
  }
}
