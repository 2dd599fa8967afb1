import { encodeUtf8, sha256 } from '../../core/index.ts'
import type { InputsOperation } from '../log/operations.ts'
import { clockMax } from '../system/limits.ts'

/**
 * Records how a cluster began. Its ID is only a hash of its options, so members that have all lost their disks form a
 * new cluster with the same ID. The founding tells the two apart.
 *
 * It never changes. A cluster that began below the rule `foundings` has none.
 */
export interface Founding {
  /** The random name of the cluster's first lineage. */
  readonly lineage: string
  /** In milliseconds since 1970. */
  readonly time: number
  /** The cluster level at which the cluster began to serve. */
  readonly level: number
}

const lineageDigits = 32

/** Derives a founding from the inputs of the log entry that raises a new cluster to `level`. */
export function foundingFrom({ seed, time }: InputsOperation, level: number): Founding {
  // Clients see the name, so it must not reveal the seed, from which the entry's commands get their random values.
  const hash = sha256(encodeUtf8(`lineage ${seed}`))
  return { lineage: hash.slice(0, lineageDigits), time: Math.min(time, clockMax), level }
}
