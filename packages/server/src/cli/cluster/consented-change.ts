import { Rejected } from '@synod/client/internal/cluster'
import { reportedFaultModel } from 'synod/internal/assembly/names'
import { CommandError, messageOf, UsageError } from '../../config/exit.ts'
import type { Member } from '../../proto/message-types.ts'
import type { Client } from '../client.ts'

/**
 * Changes the membership. With `--engine pbft`, no single member can do that: every endpoint is asked to consent, and
 * the change takes effect once a quorum has.
 */
export async function changeMembers<Answer>(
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
    const failures: readonly unknown[] = error instanceof AggregateError ? error.errors : [error]
    // An unknown outcome takes precedence over rejections from other members.
    const worst = failures.find((failure) => !(failure instanceof Rejected))
    if (worst !== undefined) throw worst
    throw new CommandError(failures.map((failure) => messageOf(failure)).join('\n'))
  }
}
