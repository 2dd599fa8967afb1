import { exitCodes } from '../../base/exit.ts'
import { isYes } from '../../config/options.ts'
import { size } from '../../base/size.ts'
import { printJson, printLine, table } from '../../terminal/output.ts'
import { reportChoice } from '../survivor-choice.ts'
import { chooseSource, describeWal, readSource } from './source.ts'

// `synod snapshot status`, which also accepts the data directory of a stopped etcd member in place of a snapshot file.
// A boolean flag arrives as a string if it was set in the environment, so such flags are read with `isYes`.

export interface SnapshotStatusOptions {
  /** Accept a plain copy of etcd's database, which lacks the checksum that ends a saved snapshot. */
  readonly skipHashCheck?: boolean | string
  /** Where etcd's WAL is, if it is not in etcd's data directory. */
  readonly etcdWalDir?: string
  readonly json?: boolean
}

/** Reads and verifies all of the data, just as a restore would, and prints a summary. */
export async function snapshotStatus(
  files: readonly [string, ...string[]],
  options: SnapshotStatusOptions,
): Promise<number> {
  const choice = await chooseSource(files)
  const file = choice?.chosen ?? files[0]
  reportChoice(choice, options)

  // The summary should show the revisions as they are stored, so nothing is bumped or compacted.
  const readOptions = { skipHashCheck: isYes(options.skipHashCheck), bumpRevision: 0 }
  // `etcd` is set only for etcd's data directory. It says how many writes were `replayed` from etcd's write-ahead log
  // (WAL), and gives the term and index of that log's `last` entry.
  const { machine, digest, bytes, etcd } = await readSource(file, readOptions, options.etcdWalDir)

  const { store } = machine
  const summary = {
    revision: store.revision,
    compacted: store.compacted,
    keys: store.tree.count,
    leases: store.leases.count,
    users: store.users.users.size,
  }

  if (options.json === true) {
    const walField = etcd === undefined ? {} : { wal: { replayed: etcd.replayed, ...etcd.last } }
    // `leftOut` is always empty. It is printed only so that the JSON output keeps its fields.
    printJson({ ...summary, bytes, sha256: digest, leftOut: [], ...walField, choice })
  } else {
    const columns = { ...summary, size: size(bytes) }
    printLine(table([Object.keys(columns), Object.values(columns).map(String)]))
    if (etcd !== undefined) printLine(describeWal(etcd))
  }
  return exitCodes.ok
}
