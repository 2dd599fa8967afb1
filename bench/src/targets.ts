import type { Measured } from './loaded-cluster.ts'
import type { Row } from './rows.ts'
import { total } from './loaded-cluster.ts'

/** The target for a row, relative to etcd in the same run. */
export interface Target {
  /** Minimum request rate, as a multiple of etcd's. */
  readonly rate?: number
  /** Maximum CPU time per request across all members, as a fraction of etcd's. */
  readonly cpu?: number
  /** Whether the 99th percentile of the latency must not exceed etcd's. */
  readonly p99?: boolean
}

/** The targets apply up to this median sync time. On a slower disk, both servers mostly wait for it. */
export const syncP50UsMax = 200

const half = 1 / 2
const third = 1 / 3

/** Returns the target for a row in a three-member cluster. */
export function targetFor({ body, connections, streams, rate }: Row): Target {
  if (body !== 'put') return { rate: 2 }
  if (rate !== undefined) return { cpu: third, p99: true }
  if (connections * streams === 1) return { rate: 1.5, cpu: half }
  return { rate: streams >= 8 ? 4 : 2.5, cpu: third }
}

/** Formats each part of the target, with whether it was met. */
export function formatVerdict(target: Target, theirs: Measured, ours: Measured): string {
  const ratio = ours.perSecond / theirs.perSecond
  const share = total(ours.cpu) / total(theirs.cpu)
  const parts = [
    target.rate === undefined ? undefined : [`/s ≥ ${target.rate}x`, ratio >= target.rate],
    target.cpu === undefined ? undefined : [`CPU ≤ 1/${Math.round(1 / target.cpu)}`, share <= target.cpu],
    target.p99 === undefined ? undefined : ['p99 not worse', ours.p99Ms <= theirs.p99Ms],
  ]
  return parts
    .filter((part) => part !== undefined)
    .map(([text, isMet]) => `${text}: ${isMet === true ? 'met' : '**missed**'}`)
    .join('; ')
}
