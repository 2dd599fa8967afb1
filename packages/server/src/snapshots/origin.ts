import { parseSurvivor, type Survivor } from 'synod/internal/member'
import type { Row } from './bbolt/bbolt-format.ts'
import type { BboltFile } from './bbolt/bbolt-reader.ts'
import { bucketNames } from './etcd-rows.ts'

/**
 * Where a snapshot file comes from. It is stored in the bucket `meta`, whose unknown rows etcd ignores. The files of
 * etcd and of Synod up to 0.5.0 have none of the fields.
 */
export interface Origin {
  /** The cluster's ID. A restore or a forced start changes it. */
  readonly cluster?: string | undefined
  /** How often the cluster has recovered from a reverted majority, which keeps its ID. Only a running member tells. */
  readonly generation?: string | undefined
  /** Where the log ended, if the file was saved from a stopped member's directory. */
  readonly survivor?: Survivor | undefined
}

/** The name of each field's row, in the order of the rows. */
const rowNames = { cluster: 'synodCluster', survivor: 'synodEndOfLog', generation: 'synodGeneration' } as const

export function* originRows({ cluster, survivor, generation }: Origin): Generator<Row> {
  if (cluster !== undefined) yield { key: Buffer.from(rowNames.cluster), value: Buffer.from(cluster) }
  if (survivor !== undefined)
    yield { key: Buffer.from(rowNames.survivor), value: Buffer.from(JSON.stringify(survivor)) }
  if (generation !== undefined) yield { key: Buffer.from(rowNames.generation), value: Buffer.from(generation) }
}

export function readOrigin(file: BboltFile): Origin {
  const values = new Map<string, string>()
  for (const { key, value } of file.rows(bucketNames.meta))
    values.set(Buffer.from(key).toString(), Buffer.from(value).toString())

  const survivorJson = values.get(rowNames.survivor)
  const survivor = survivorJson === undefined ? undefined : parseSurvivor(survivorJson)
  return { cluster: values.get(rowNames.cluster), generation: values.get(rowNames.generation), survivor }
}
