/**
 * The member's side of `synod replicate sql`. Its functions throw `Rejected`, or `Unknown` for a write that may have
 * been applied.
 *
 * @module
 */
import { isError, messageOf, Rejected } from '../../core/index.ts'
import { operatorCommandName, operatorCommandText } from '../../machine/index.ts'
import { isFailure } from '../base/failures.ts'
import type { Execution } from '../execution/execution.ts'
import type { Replica } from '../replica.ts'
import { dryRunCode, scriptWriters, sqlAccessOf } from './sql-access.ts'
import type { QueryRequest, QueryResult, SqlAccess, WriteRequest, WriteResult } from './sql-access.ts'

/** Runs a linearizable query. */
export async function querySql(replica: Replica, request: QueryRequest, signal: AbortSignal): Promise<QueryResult> {
  const { machine, reads, local } = replica
  const access = accessOf(replica)

  // The query reads the database file, which must first get everything that was committed before the call.
  const saved = await reads.linearizable(() => machine.saveNow())
  if (isError(saved)) throw saved

  const result = await access.querySaved(request, signal).catch((error: unknown) => {
    throw new Rejected(messageOf(error), { code: 'thrown' })
  })

  // The member may have found meanwhile that its state is wrong.
  const failure = local.refusal ?? (await reads.untilLocal())
  if (failure !== undefined) throw failure
  return result
}

/** Runs statements as one transaction. However often the cluster retries that, it is applied at most once. */
export async function writeSql(replica: Replica, request: WriteRequest, signal: AbortSignal): Promise<WriteResult> {
  // This throws if the machine has no SQL.
  accessOf(replica)

  // Catch up first, so that the way of execution is known.
  const failure = await replica.reads.untilLinearizable()
  if (failure !== undefined) throw failure

  try {
    const writeScript = scriptWriters.get(replica)
    return await (writeScript === undefined ? writeOnLeader(replica, request) : writeScript(request, signal))
  } catch (error) {
    return resultOfDryRun(error)
  }
}

function accessOf({ machine }: Replica): SqlAccess {
  const access = sqlAccessOf(machine.state.storage)
  if (access !== undefined) return access

  throw new Rejected("the cluster's state is not a SQLite database: to read collections, use `synod replicate get`", {
    code: 'undeclared',
  })
}

async function writeOnLeader(replica: Replica, request: WriteRequest): Promise<WriteResult> {
  const { execution, onLeader, machine, proposer } = replica

  // Members that run commands themselves would have to know this one, now and in every later replay.
  if (!execution.isLeaderRequested && machine.state.executionSetting() === 'all')
    throw new Rejected(
      "--write needs a machine with `commands`, and without `execution: 'all'`: change it, and deploy",
      {
        code: 'undeclared',
      },
    )
  if (execution.current !== onLeader)
    throw new Rejected('commands do not run on the leader yet: finish the deployment, and finalize the upgrade', {
      code: 'version-pending',
    })

  const text = operatorCommandText(request)
  const via: Pick<Execution, 'send'> = { send: (command, sent) => onLeader.send({ ...command, text }, sent) }
  return (await proposer.propose(null, { via })) as WriteResult
}

/** Returns the result in the error that ends a dry run. Any other error is thrown as the operator should see it. */
function resultOfDryRun(error: unknown): WriteResult {
  const isFromLeader = error instanceof Rejected && error.detail.code === 'thrown'
  if (isFailure(error) && !isFromLeader) throw error

  const thrown = isFromLeader ? error.cause : error
  if (isError(thrown) && 'code' in thrown && thrown.code === dryRunCode && 'data' in thrown)
    return thrown.data as WriteResult

  const message = messageOf(thrown)
  if (message.includes(`named ${operatorCommandName}`))
    throw new Rejected("the leader's release of Synod cannot run SQL: upgrade all members", { code: 'version-pending' })
  throw new Rejected(message, { code: 'thrown' })
}
