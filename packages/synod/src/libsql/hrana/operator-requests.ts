/**
 * Serves `synod replicate status --url` and `stop-statement --url`. See "Running statements" in docs/contribute/formats.md.
 *
 * @module
 */
import { Rejected, Unknown } from '../../core/index.ts'
import type { ClusterStatus } from '../../replicate/admin/cluster-status.ts'
import type { StatementMonitor } from '../../replicate/admin/running-statements.ts'
import { HttpError, type Access } from './access.ts'

/** What these requests need of their member. */
export interface OperatedMember {
  readonly status: () => ClusterStatus
  readonly statements: StatementMonitor
}

type OperatorRequest = { readonly type: 'status' } | { readonly type: 'stop'; readonly id: string }

/** Returns undefined for any other request. */
export function operatorRequestOf(method: string | undefined, path: string): OperatorRequest | undefined {
  if (method === 'GET' && path === '/status') return { type: 'status' }

  const id = method === 'DELETE' ? /^\/statements\/(.*)$/.exec(path)?.[1] : undefined
  return id === undefined ? undefined : { type: 'stop', id: id.replace(/%3A/i, ':') }
}

/** Returns the body of the response. `member` is undefined until it has started. Throws an `HttpError`. */
export async function answerOperator(
  request: OperatorRequest,
  access: Access,
  member: OperatedMember | undefined,
): Promise<object> {
  if (access === 'read')
    throw new HttpError(403, 'FORBIDDEN', 'a read-only token cannot see or stop statements: use one that may write')
  if (member === undefined) throw new HttpError(429, 'SQLITE_BUSY', 'this member is starting: try again')

  if (request.type === 'status') return { ...member.status(), ...(await member.statements.activity()) }

  try {
    return { stopped: await member.statements.stop(request.id) }
  } catch (error) {
    if (error instanceof Rejected) throw new HttpError(400, 'PROTOCOL_ERROR', error.message)
    if (error instanceof Unknown) throw new HttpError(500, 'SYNOD_OUTCOME_UNKNOWN', error.message)
    throw error
  }
}
