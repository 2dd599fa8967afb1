import {
  Incompatible,
  isError,
  Malformed,
  type Checksum,
  type Disk,
  type DiskError,
  type Membership,
  type SnapshotId,
  type SnapshotSink,
} from '../../core/index.ts'
import { isForeignSnapshot } from './foreign-snapshot.ts'
import { readSnapshot } from './snapshot-file.ts'
import { leadsTo } from './snapshot-files.ts'

export interface Loaded {
  readonly snapshot: SnapshotId
  /** The total size of the files. */
  readonly bytes: number
  /** The number of files. */
  readonly files: number
}

/** The files of one snapshot, in order. */
export interface SnapshotParts {
  readonly names: readonly string[]
  /** The snapshot's membership, if the journal has it. Files of another cluster are then refused. */
  readonly membership?: Membership | undefined
}

/**
 * Loads a snapshot into a state machine: passes the contents of its files to the sink, one after the other, and then
 * finishes the sink. The first file is a full snapshot, and any others are incremental. After a problem, the sink is
 * not finished, so the state machine keeps its old state.
 */
export function loadFiles(
  disk: Disk,
  checksum: Checksum,
  { names, membership }: SnapshotParts,
  sink: SnapshotSink,
  done: (outcome: Loaded | Malformed | Incompatible | DiskError) => void,
): void {
  let bytes = 0
  // The first problem with the contents. The rest of that file is still read, but no longer reaches the sink.
  let problem: Malformed | Incompatible | undefined

  const writePiece = (part: Uint8Array): void => {
    bytes += part.length
    problem ??= attempt(() => sink.write(part))
  }

  const readFile = (fileIndex: number): void => {
    const name = names[fileIndex] ?? ''
    readSnapshot(disk, name, checksum, writePiece, (snapshot) => {
      if (snapshot instanceof Malformed) return done(new Malformed(`${name}: ${snapshot.message}`, { cause: snapshot }))
      if (isError(snapshot)) return done(snapshot)
      if (!leadsTo(name, snapshot)) problem ??= new Malformed(`${name}: its contents do not match its name`)

      const isLast = fileIndex === names.length - 1
      if (membership !== undefined && isForeignSnapshot(snapshot.membership, membership, isLast))
        return done(new Malformed(`${name} belongs to another cluster: put this member’s own file back`))

      if (problem === undefined && !isLast) return readFile(fileIndex + 1)
      finish(snapshot)
    })
  }

  const finish = (snapshot: SnapshotId): void => {
    // `prepare` returns true while the sink needs another step. Between steps, a disk call yields to the event loop, as
    // the reads did. The size that it returns is irrelevant.
    if (problem === undefined && sink.prepare?.() === true) return disk.size(names[0] ?? '', () => finish(snapshot))

    problem ??= attempt(() => sink.finish())
    done(problem ?? { snapshot, bytes, files: names.length })
  }

  readFile(0)
}

/** Runs a call into the sink, and returns its complaint about the data instead of throwing it. */
function attempt(step: () => void): Malformed | Incompatible | undefined {
  try {
    step()
    return undefined
  } catch (error) {
    if (error instanceof Malformed || error instanceof Incompatible) return error
    throw error
  }
}
