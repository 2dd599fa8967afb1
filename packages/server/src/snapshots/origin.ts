import type { Row } from './bbolt/bbolt-format.ts'
import type { BboltFile } from './bbolt/bbolt-reader.ts'
import { bucketNames } from './etcd-rows.ts'

/**
 * Where a snapshot file comes from. It is stored in the bucket `meta`, whose unknown rows etcd ignores. The files of
 * etcd and of Synod up to 0.5.0 have neither field.
 */
export interface Origin {
  /** The cluster's ID. A restore or a forced start changes it. */
  readonly cluster?: string | undefined
  /** How often the cluster has recovered from a reverted majority, which keeps its ID. Only a running member tells. */
  readonly generation?: string | undefined
}

/** The name of each field's row, in the order of the rows. */
const rowNames = { cluster: 'synodCluster', generation: 'synodGeneration' } as const

export function* originRows({ cluster, generation }: Origin): Generator<Row> {
  if (cluster !== undefined) yield { key: Buffer.from(rowNames.cluster), value: Buffer.from(cluster) }
  if (generation !== undefined) yield { key: Buffer.from(rowNames.generation), value: Buffer.from(generation) }
}

export function readOrigin(file: BboltFile): Origin {
  const values = new Map<string, string>()
  for (const { key, value } of file.rows(bucketNames.meta))
    values.set(Buffer.from(key).toString(), Buffer.from(value).toString())

  return { cluster: values.get(rowNames.cluster), generation: values.get(rowNames.generation) }
}
