import type { RandomState } from '../../core/index.ts'
import type { FaultName } from '../plan/faults.ts'

// The conditions under which a `VirtualDisk` runs: the world that times its operations, and the faults to inject.

/** What a disk needs from its world: the timing of operations, and random numbers. */
export interface DiskWorld {
  /** Returns false if the power failed during the current event. The rest of that event has no effect. */
  alive(): boolean
  /** Runs `step` later, unless the machine has lost its power by then. */
  schedule(operation: DiskOperation, step: () => void): void
  /** Reports that an operation has changed the disk. For a write, `written` holds the bytes. */
  happened(operation: DiskOperation, written?: Uint8Array): void
  /** Reports that a fault affected an operation or its result. */
  fault(name: FaultName): void
  readonly random: RandomState
}

/** The kinds of operation on a `VirtualDisk`. */
export type DiskOperation =
  | 'list'
  | 'size'
  | 'read'
  | 'allocate'
  | 'write'
  | 'sync'
  | 'rename'
  | 'remove'
  | 'sync-directory'

/** Faults to inject into a `VirtualDisk`, in addition to the loss of unsynced writes at a power failure. */
export interface DiskFaults {
  /**
   * Selects files for which `sync` reports success but does nothing. Use it to confirm that a durability test can fail.
   */
  readonly ignoresSync?: (name: string) => boolean
  /** Selects files for which `sync` fails. */
  failsSync?: ((name: string) => boolean) | undefined
  /** The duration of a sync in milliseconds. Default: the world's `syncTime`. */
  syncTime?: number | undefined
  /** The maximum total size of all files, in bytes. Default: unlimited. */
  capacity?: number | undefined
  /** If true, the process is out of file descriptors. Files that are already open keep working. */
  noDescriptors?: boolean | undefined
  /**
   * Whether a power failure keeps or loses all unsynced directory changes and data. Default: random for each sector.
   */
  readonly unsynced?: { readonly names: 'kept' | 'lost'; readonly bytes: 'kept' | 'lost' } | undefined
  /**
   * Misdirected writes. For each entry, the next `writes` writes to the selected files go to another sector of the
   * file.
   */
  misdirects?: readonly { writes: number; readonly of: (name: string) => boolean }[] | undefined
}
