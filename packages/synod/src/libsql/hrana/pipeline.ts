/**
 * Runs the requests of one message, in their order. A request that fails does not stop the later ones.
 *
 * @module
 */
import { missingCommitError } from '../client/errors.ts'
import { runBatch } from './batch.ts'
import type { UrlHost } from './host.ts'
import type { StreamRequest } from './requests.ts'
import type { Reply } from './responses.ts'
import type { Statements } from './statements.ts'

export async function runRequests(
  requests: readonly StreamRequest[],
  statements: Statements,
  host: UrlHost,
): Promise<Reply[]> {
  const { stream } = statements
  let replies: Reply[] = []

  for (const request of requests) {
    if (statements.endsSlice()) await host.nextTick()

    try {
      statements.checkOpen()
      replies.push(await replyTo(request, statements))
    } catch (error) {
      replies.push(statements.failureOf(error))
    }

    // Clients ignore the reply to their `close`, so it is the writes that must fail.
    if (stream.isClosed && !stream.uncommitted.isEmpty)
      replies = stream.uncommitted.failIn(replies, () => statements.failureOf(missingCommitError()))
  }

  stream.endMessage()
  return replies
}

async function replyTo(request: StreamRequest, statements: Statements): Promise<Reply> {
  const { stream } = statements
  const { type } = request

  switch (type) {
    case 'execute': {
      const outcome = await statements.execute(request.statement)
      return outcome.type === 'error' ? outcome : { type, result: outcome }
    }
    case 'batch':
      return { type, steps: await runBatch(request.steps, statements) }
    case 'sequence':
      await statements.runScript(stream.textOf(request.sql))
      return stream.uncommitted.noteAnswer({ type })
    case 'describe':
      return { type, description: await statements.describe(stream.textOf(request.sql)) }
    case 'store_sql':
      if (stream.refusal !== undefined) throw stream.refusal
      stream.storedSql.add(request.id, request.sql)
      return { type }
    case 'close_sql':
      stream.storedSql.delete(request.id)
      return { type }
    case 'get_autocommit':
      return { type, isAutocommit: !stream.isInTransaction }
    case 'close':
      stream.close()
      return { type }
  }
}
