import { readFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { text } from 'node:stream/consumers'
import { GrpcError } from 'synod/internal/grpc'
import type { Address } from '../../config/addresses.ts'
import { rpc } from '../../proto/codec.ts'
import { Client } from '../client.ts'
import { isServedAlone } from '../cluster/served-alone.ts'
import type { DevCertificates } from './dev-certificates.ts'

/** What a member of the local cluster of `synod cluster dev` reports about itself. */
export interface MemberReport {
  readonly id: bigint
  readonly term: number
  /** 0 if the member names no leader. */
  readonly leader: bigint
  /**
   * Whether the member serves clients, whatever `leader` says. A member may serve without naming a leader in two cases:
   *
   * - With PBFT, a member that alone wants a new leader names none, but the others still process its requests.
   * - If the report comes from a follower's metrics, those say that it has a leader, but not which one.
   */
  readonly isKnownToServe: boolean
}

/** Undefined if the cluster does not use TLS. */
type ClientTlsFiles = DevCertificates['client'] | undefined

const timeoutMs = 1000
const loginRequiredError = /user name is empty|permission denied/

/**
 * Asks a member for its status, as `cluster dev` does to follow the leader. Returns undefined if the member is down or
 * not ready yet. That is no error here, because a process that exits is reported separately.
 */
export async function reportOf(address: Address, tls: ClientTlsFiles): Promise<MemberReport | undefined> {
  const client = new Client({ endpoints: address.url, commandTimeout: `${timeoutMs}ms`, ...tls })
  try {
    const status = await client.askOne(address, ...rpc('/etcdserverpb.Maintenance/Status'))
    const { header, raftTerm, leader } = status
    return { id: header.memberId, term: raftTerm, leader, isKnownToServe: isServedAlone(status) }
  } catch (error) {
    if (!(error instanceof GrpcError)) throw error
    if (!loginRequiredError.test(error.message)) return undefined

    // With authentication enabled, the status needs a user, but the metrics do not. If they fail too, the member counts
    // as down.
    return await fetchMetrics(address, tls).then(reportFromMetrics, () => undefined)
  } finally {
    client.close()
  }
}

/**
 * Whether the member follows `leader`, or is known to serve clients although it names no leader. A member without a
 * report does neither.
 */
export function servesClients(report: MemberReport | undefined, leader: bigint): boolean {
  return report !== undefined && (report.leader === leader || report.isKnownToServe)
}

/** The leader named by the member with the highest term. Undefined if none names a leader. */
export function leaderOf(reports: readonly (MemberReport | undefined)[]): bigint | undefined {
  let best: MemberReport | undefined
  for (const report of reports) {
    if (report === undefined || report.leader === 0n) continue
    if (best === undefined || report.term > best.term) best = report
  }
  return best?.leader
}

async function fetchMetrics({ url }: Address, tls: ClientTlsFiles): Promise<string> {
  const { get } = tls === undefined ? await import('node:http') : await import('node:https')
  const files = tls && { ca: readFileSync(tls.cacert), cert: readFileSync(tls.cert), key: readFileSync(tls.key) }
  const options = { agent: false, signal: AbortSignal.timeout(timeoutMs), ...files }

  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get(`${url}/metrics`, options, resolve).on('error', reject)
  })
  return text(response)
}

/** Extracts the same facts from the member's metrics, which are in Prometheus's text format. */
function reportFromMetrics(metrics: string): MemberReport | undefined {
  const [, hexId] = /^etcd_server_id\{server_id="([\da-f]+)"\}/m.exec(metrics) ?? []
  const [, term] = /^synod_term (\d+)$/m.exec(metrics) ?? []
  if (hexId === undefined || term === undefined) return undefined

  const id = BigInt(`0x${hexId}`)
  // The metrics say whether this member leads, but not who else does.
  const leader = /^etcd_server_is_leader 1$/m.test(metrics) ? id : 0n
  const hasLeader = /^etcd_server_has_leader 1$/m.test(metrics)
  return { id, term: Number(term), leader, isKnownToServe: hasLeader }
}
