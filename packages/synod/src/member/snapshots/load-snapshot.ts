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
 * Loads a snapshot into a state machine. A snapshot is one full file, followed by any number of incremental ones. Their
 * contents are written to `sink` in that order, and `sink.finish` then replaces the machine's state. If anything goes
 * wrong before that, `finish` is not called, so the machine keeps its old state.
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

  const writePiece = (piece: Uint8Array): void => {
    bytes += piece.length
    problem ??= dataErrorOf(() => sink.write(piece))
  }

  // Reads one file, which passes its contents to `writePiece`. Then goes on to the next file, or to `conclude` after
  // the last one or after a problem. The callback gets the file's snapshot ID (position and membership), or an error.
  const readFile = (fileIndex: number): void => {
    const name = names[fileIndex] ?? ''
    readSnapshot(disk, name, checksum, writePiece, (snapshot) => {
      if (snapshot instanceof Malformed) return done(new Malformed(`${name}: ${snapshot.message}`, { cause: snapshot }))
      if (isError(snapshot)) return done(snapshot)
      // A file's name includes the log position of the state that the file leads to.
      if (!leadsTo(name, snapshot)) problem ??= new Malformed(`${name}: its contents do not match its name`)

      // The last file is compared more strictly, because only it is from the same moment as the journal's membership.
      const isLast = fileIndex === names.length - 1
      if (membership !== undefined && isForeignSnapshot(snapshot.membership, membership, isLast))
        return done(new Malformed(`${name} belongs to another cluster: put this member’s own file back`))

      if (problem === undefined && !isLast) return readFile(fileIndex + 1)
      conclude(snapshot)
    })
  }

  // Finishes the sink, unless there was a problem, and reports the outcome.
  const conclude = (snapshot: SnapshotId): void => {
    // The sink may have lengthy work to do before it can finish. The event loop must run between two steps of that. The
    // only asynchronous service available here is the disk, so the next step waits for a cheap disk call, whose result
    // is ignored.
    if (problem === undefined && sink.prepare?.() === true) return disk.size(names[0] ?? '', () => conclude(snapshot))

    problem ??= dataErrorOf(() => sink.finish())
    done(problem ?? { snapshot, bytes, files: names.length })
  }

  readFile(0)
}

/** Makes a call to the sink. If the sink rejects the data, returns that error instead of throwing it. */
function dataErrorOf(step: () => void): Malformed | Incompatible | undefined {
  try {
    step()
    return undefined
  } catch (error) {
    if (error instanceof Malformed || error instanceof Incompatible) return error
    throw error
  }
}
