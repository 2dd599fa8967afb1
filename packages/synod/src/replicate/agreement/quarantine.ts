import { decodeUtf8, DiskError, encodeUtf8, Malformed, type Halt, type Ports } from '../../core/index.ts'

/**
 * A _quarantine file_ records that this member's data is wrong. This table gives the file's name for each halt code.
 * The file contains the reason, and the member does not start while it exists.
 */
export const quarantineFiles = { diverged: 'diverged', corrupt: 'damaged' } as const

/**
 * Why a member runs, but serves no calls: it is being repaired from its peers, or its state has differed from a peer's.
 */
type Doubt = 'repairing' | 'disputed'

/** The name of the file that records each doubt. */
const doubtFiles = { repairing: 'repairing', disputed: 'unconfirmed' } as const

/**
 * This file exists while the state is a copy of a peer's, and no comparison has confirmed it. A copy agrees with its
 * source even if both are wrong, so it counts for less when the members compare their states.
 */
const copyFile = 'copied'

type WrongData = Halt & { readonly code: keyof typeof quarantineFiles }

const remedy =
  'This member stays stopped. If a majority of the members is intact, repair it with `repairFromPeers`. Otherwise, ' +
  'restore a backup. `backupFromDirectory` can write one from any member whose database is not damaged'
const reasonBytesMax = 4096

/**
 * Remembers across restarts that a member's state is wrong, or may be, because a supervisor restarts every member that
 * stops. Each fact is a marker file in the data directory. `Comparison` sets and clears them.
 */
export class Quarantine {
  /** Why the member must not serve calls. Cleared when a majority of the voters confirms its state. */
  doubt: Doubt | undefined
  /** Whether the state came from a peer, and has not been confirmed since. */
  isCopy = false
  /** Whether this incarnation has called `haltUntilRepaired`. The quarantine file of an earlier one does not set it. */
  hasHaltedForRepair = false
  private readonly ports: Pick<Ports, 'disk' | 'log'>
  private readonly haltMember: (reason: Halt) => void
  private readonly markersBeingRemoved = new Set<string>()

  constructor(ports: Pick<Ports, 'disk' | 'log'>, halt: (reason: Halt) => void) {
    this.ports = ports
    this.haltMember = halt
  }

  /**
   * Reads the marker files at startup. If there is a quarantine file, or the disk fails, `done` gets the reason why the
   * member must not start. Otherwise it gets the names of all files in the directory.
   */
  load(done: (outcome: readonly string[] | Halt) => void): void {
    const { disk } = this.ports
    disk.list((names) => {
      if (names instanceof DiskError) return done({ code: 'disk', message: names.message, cause: names })

      this.doubt = (['repairing', 'disputed'] as const).find((doubt) => names.includes(doubtFiles[doubt]))
      this.isCopy = names.includes(copyFile)

      const code = (['diverged', 'corrupt'] as const).find((candidate) => names.includes(quarantineFiles[candidate]))
      if (code === undefined) return done(names)

      disk.read(quarantineFiles[code], 0, reasonBytesMax, (bytes) => {
        const reason = reasonIn(bytes) || 'the reason is unreadable'
        done({ code, message: `an earlier run marked this member as ${quarantineFiles[code]}: ${reason}. ${remedy}` })
      })
    })
  }

  /** Halts the member, which may then be restarted. The exception is damaged files (`corrupt`), which need a repair. */
  halt(reason: Halt): void {
    if (reason.code === 'corrupt') this.haltUntilRepaired({ ...reason, code: reason.code })
    else this.haltMember(reason)
  }

  /** Halts the member, and writes a quarantine file, so that the member cannot start again until it is repaired. */
  haltUntilRepaired(reason: WrongData): void {
    if (this.hasHaltedForRepair) return
    this.hasHaltedForRepair = true
    this.createMarker(quarantineFiles[reason.code], `${reason.message}\n`)
    this.haltMember({ ...reason, message: `${reason.message}. ${remedy}` })
  }

  /** Keeps the member from serving calls until `confirm`. */
  suspect(): void {
    if (this.doubt !== undefined) return
    this.doubt = 'disputed'
    this.createMarker(doubtFiles.disputed, '')
  }

  markCopy(): void {
    if (this.isCopy) return
    this.isCopy = true
    this.createMarker(copyFile, '')
  }

  unmarkCopy(): void {
    if (!this.isCopy) return
    this.isCopy = false
    this.removeMarker(copyFile, () => this.isCopy)
  }

  /** Called when a majority has the same state. */
  confirm(): void {
    const { doubt } = this
    this.doubt = undefined
    if (doubt !== undefined) this.removeMarker(doubtFiles[doubt], () => this.doubt === doubt)

    this.unmarkCopy()
  }

  /** Removes a marker file. The removal is asynchronous, so the file is created again if it is needed by then. */
  private removeMarker(name: string, isNeededAgain: () => boolean): void {
    if (this.markersBeingRemoved.has(name)) return
    this.markersBeingRemoved.add(name)

    this.ports.disk.remove(name, (error) => {
      this.markersBeingRemoved.delete(name)
      this.logFailure(name, error)
      if (isNeededAgain()) this.createMarker(name, '')
    })
  }

  /**
   * Writes a marker file durably. The member may halt right afterward, and then gets no more callbacks. So the sync of
   * the directory does not wait for that of the file, and both begin at once. Closing the disk waits for them.
   */
  private createMarker(name: string, text: string): void {
    const { disk } = this.ports
    const done = (error: DiskError | undefined): void => this.logFailure(name, error)
    const writeError = disk.write(name, 0, encodeUtf8(text))
    this.logFailure(name, writeError)
    disk.sync(name, done)
    disk.syncDirectory(done)
  }

  private logFailure(name: string, error: DiskError | undefined): void {
    if (error !== undefined) this.ports.log.error(`cannot update the file ${name}`, { error: error.message })
  }
}

/** Returns the text of a quarantine file, or '' if it is unreadable, for example after a full disk or a power loss. */
function reasonIn(bytes: Uint8Array | DiskError): string {
  try {
    return bytes instanceof DiskError ? '' : decodeUtf8(bytes).trim()
  } catch (error) {
    if (error instanceof Malformed) return ''
    throw error
  }
}
