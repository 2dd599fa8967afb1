/**
 * Sends the requests of `synod replicate status` and `stop-statement` to a member's URL. Both functions throw `Rejected`
 * or `Unknown`.
 *
 * @module
 */
import type { ClusterStatus } from '../../replicate/admin/cluster-status.ts'
import type { RunningStatement, StatementActivity } from '../../replicate/admin/running-statements.ts'
import { requestObject, type UrlEndpoint } from './url-endpoint.ts'

export async function statusAtUrl(
  endpoint: UrlEndpoint,
  signal: AbortSignal,
): Promise<ClusterStatus & StatementActivity> {
  const status = await requestObject(endpoint, { method: 'GET', path: '/status' }, 'statements', signal)
  return status as ClusterStatus & StatementActivity
}

/** See `StatementMonitor.stop`. */
export async function stopAtUrl(
  endpoint: UrlEndpoint,
  id: string,
  signal: AbortSignal,
): Promise<RunningStatement | null> {
  const request = { method: 'DELETE', path: `/statements/${encodeURIComponent(id)}` }
  const response = await requestObject(endpoint, request, 'stopped', signal)
  return (response as { readonly stopped: RunningStatement | null }).stopped
}
