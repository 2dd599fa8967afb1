import type { Logger } from 'synod/internal/core'
import { defaultLimits } from 'synod/internal/grpc'
import type { ConnectionQuota } from 'synod/internal/grpc'

/**
 * File descriptors that a member reserves for its journal and snapshots, peer connections (identified or not) and
 * metrics. Without the reserve, it would halt the next time it opens a file. If the limit is small, half is reserved.
 */
const reserveMax = 192
/** The connection limit if the system does not report its open file limit. It is below the usual system defaults. */
const connectionsIfUnknown = 4096

/** The connection limits, shared by all client ports and by all metrics ports. */
export interface ConnectionQuotas {
  readonly clients: ConnectionQuota
  readonly metrics: ConnectionQuota
}

/**
 * Divides the process's open file limit at startup. `wanted` is `--max-client-connections`, and `fileLimit` is 0 if the
 * limit is unknown.
 */
export function connectionQuotas(wanted: number | undefined, fileLimit: number, log: Logger): ConnectionQuotas {
  const reserve = fileLimit === 0 ? reserveMax : Math.min(reserveMax, Math.ceil(fileLimit / 2))
  const available = fileLimit === 0 ? Number.POSITIVE_INFINITY : fileLimit - reserve
  if (wanted !== undefined && wanted > available) {
    log.warn(
      `--max-client-connections ${wanted}: the open file limit is ${fileLimit} and the member reserves ${reserve}, ` +
        `so it accepts only ${available} connections. Raise the limit with LimitNOFILE= in the unit or ulimit -n in a shell`,
    )
  }

  const defaultMax = fileLimit === 0 ? connectionsIfUnknown : defaultLimits.connectionsMax
  const max = Math.min(wanted ?? defaultMax, available)
  // The metrics ports get a quarter of the reserve.
  return { clients: { max, open: 0 }, metrics: { max: Math.ceil(reserve / 4), open: 0 } }
}
