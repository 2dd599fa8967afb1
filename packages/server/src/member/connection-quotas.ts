import type { Logger } from 'synod/internal/core'
import { defaultLimits } from 'synod/internal/grpc'
import type { ConnectionQuota } from 'synod/internal/grpc'

/**
 * The number of file descriptors that clients may not use. The member needs them for its journal and snapshots, for
 * peer connections (identified or not) and for metrics. If clients took them all, it would halt the next time it opens
 * a file.
 */
const reserveMax = 192
/** The connection limit if the system does not report its open file limit. It is below the usual system defaults. */
const connectionsIfUnknown = 4096

/**
 * All client ports share one quota, and all metrics ports another. A quota counts the `open` connections up to `max`.
 */
export interface ConnectionQuotas {
  readonly clients: ConnectionQuota
  readonly metrics: ConnectionQuota
}

/**
 * Divides the process's open file limit at startup. `wanted` is `--max-client-connections`, and `fileLimit` is 0 if the
 * limit is unknown.
 */
export function connectionQuotas(wanted: number | undefined, fileLimit: number, log: Logger): ConnectionQuotas {
  // Under a small limit, the member reserves only half, to leave something for clients.
  const isLimitKnown = fileLimit !== 0
  const reserve = isLimitKnown ? Math.min(reserveMax, Math.ceil(fileLimit / 2)) : reserveMax
  const available = isLimitKnown ? fileLimit - reserve : Number.POSITIVE_INFINITY
  if (wanted !== undefined && wanted > available) {
    log.warn(
      `--max-client-connections ${wanted}: the open file limit is ${fileLimit} and the member reserves ${reserve}, ` +
        `so it accepts only ${available} connections. Raise the limit with LimitNOFILE= in the unit or ulimit -n in a shell`,
    )
  }

  const defaultMax = isLimitKnown ? defaultLimits.connectionsMax : connectionsIfUnknown
  const max = Math.min(wanted ?? defaultMax, available)
  // The metrics ports get a quarter of the reserve.
  return { clients: { max, open: 0 }, metrics: { max: Math.ceil(reserve / 4), open: 0 } }
}
