import { DiskError, Malformed, Writer, type Halt, type Index, type Ports } from '../../core/index.ts'
import type { CodeSums, Thrown } from '../../machine/index.ts'
import { BackgroundSync } from './background-sync.ts'
import { fileName, readRecords, writeFileHeader, writeRecord, type FileRecord } from './outcome-records.ts'

export type OutcomePorts = Pick<Ports, 'disk' | 'checksum' | 'log'> & { readonly clock: Pick<Ports['clock'], 'now'> }

/**
 * Remembers which commands this member has applied and which it has rejected, for as long as a restart may replay them.
 * `OutcomeGuard` owns it, and identifies a command by its number in the order of application. A command is _rejected_
 * if the user's code has thrown an error for it, which is kept as a `Thrown`.
 *
 * The file covers one range of commands without gaps, and lists only the rejected ones. All others in the range were
 * applied. A write usually begins at the last record, the _progress record_, and replaces it. Here, the commands 11 to
 * 20 have run, of which 14 was rejected. Then 21 to 25 run, and 23 is rejected:
 *
 *     before:  head (after 10) | rejected 14 | progress (through 20)
 *     after:   head (after 10) | rejected 14 | rejected 23 | progress (through 25)
 *
 * A change becomes durable in two steps:
 *
 * 1. `write` puts it into the page cache before callers get their responses. That is enough to survive a process crash.
 * 2. `maintain` syncs the file in the background, at most once a second. A power loss before that may lose the newest
 *    outcomes, but the members' votes in the log still protect the rejected commands.
 */
export class OutcomeFile {
  /** The known range begins after this command. */
  after = 0
  /** The last command of the known range. */
  through = 0
  /**
   * The members vote on rejected commands. This is a command on which the majority has chosen the opposite of this
   * member's outcome, or 0 if there is none. It is cleared once the member's state follows the majority.
   */
  overruled = 0
  /**
   * The log index at which this member last had to discard its state, or 0 if it never has. Despite the name, this is
   * independent of `overruled`: a repair sets it too, and it stays when `overruled` is cleared.
   */
  overruledAt: Index = 0
  /** The checksums of the user's code that has last applied new commands here. Undefined if they are not recorded. */
  code: CodeSums | undefined
  private readonly rejected = new Map<number, Thrown>()
  /** Identifies the member to which the outcomes belong. A new member in the same directory gets a new ID. */
  private diskId: string | undefined
  private readonly ports: OutcomePorts
  private readonly halt: (reason: Halt) => void
  /** Encodes the records of one write. */
  private readonly out = new Writer(256)
  private readonly sync: BackgroundSync

  /** Whether the file has all changes, at least in the page cache. */
  private isWritten = true
  /** The rejected commands that the next write must append. */
  private unwritten: number[] = []
  /**
   * Where the next write begins, which is at the progress record, and the checksum of the records before that.
   * Undefined if the whole file must be written.
   */
  private appendPoint: { readonly offset: number; readonly checksum: number } | undefined

  /** Set if a write or a sync has failed. Nothing is written until `maintain` tries again. */
  private hasFailed = false

  constructor(ports: OutcomePorts, halt: (reason: Halt) => void) {
    this.ports = ports
    this.halt = halt
    this.sync = new BackgroundSync(fileName, ports, (error) => this.failed(error))
  }

  /** Reads the file, if there is one. `done` gets the reason why the member cannot start, if any. */
  load(done: (failure: Halt | undefined) => void): void {
    const { disk } = this.ports
    const finishLoading = (result: Uint8Array | DiskError): void => {
      if (!(result instanceof DiskError)) return done(this.parse(result))

      // The member can start without this file, or with a damaged one. Any other error is a failure of the disk.
      if (result.code === 'unreadable') this.warnOfDamage(result)
      const canStart = result.code === 'not-found' || result.code === 'unreadable'
      done(canStart ? undefined : diskFailure(result))
    }

    // Get the size, and then read that many bytes. `finishLoading` receives the bytes, or the error of either step.
    disk.size(fileName, (size) =>
      size instanceof DiskError ? finishLoading(size) : disk.read(fileName, 0, size, finishLoading),
    )
  }

  /** Loads the records up to any damage, which only causes a warning. Returns a `Halt` for an unsupported version. */
  private parse(bytes: Uint8Array): Halt | undefined {
    try {
      return readRecords(bytes, this.ports, (record) => this.restore(record))
    } catch (error) {
      if (!(error instanceof Malformed)) throw error
      this.warnOfDamage(error)
      return undefined
    }
  }

  /** Takes over the fields of one record. Records have no tag, so their types are told apart by their fields. */
  private restore(record: FileRecord): void {
    if ('disk' in record) {
      // The head.
      this.diskId = record.disk
      this.after = record.after
      this.through = record.after
      this.code = record.code
    } else if ('command' in record) {
      // A rejected command.
      const { command, ...error } = record
      this.rejected.set(command, { type: 'thrown', ...error })
      // The progress record will overwrite this. If that record is lost, the range ends at the last rejection.
      this.through = record.command
    } else {
      // The progress record.
      this.through = record.through
      this.overruled = record.overruled
      this.overruledAt = record.overruledAt
    }
  }

  private warnOfDamage({ message }: Error): void {
    this.ports.log.warn(`the file ${fileName} is incomplete, as after a power loss: it will be rebuilt from the log`, {
      error: message,
    })
  }

  /** Discards what was read if it belongs to an earlier member in the same directory. */
  belongTo(diskId: string): void {
    if (this.diskId === diskId) return

    this.diskId = diskId
    this.code = undefined
    this.markOverruled(/* command */ 0, /* index */ 0)
    this.beginRangeAfter(0)
  }

  /** Returns undefined if the command is not known. */
  get(command: number): Thrown | 'applied' | undefined {
    if (command <= this.after || command > this.through) return undefined
    return this.rejected.get(command) ?? 'applied'
  }

  /** Sets the outcome of a command, and forgets all later ones: they were computed from another state. */
  set(command: number, outcome: Thrown | 'applied'): void {
    // The known commands are one range without gaps, so a command outside it begins a new range.
    if (command <= this.after || command > this.through + 1) this.beginRangeAfter(command - 1)
    else if (command <= this.through) this.forget((known) => known >= command)

    this.through = command
    this.isWritten = false

    if (outcome === 'applied') return
    this.rejected.set(command, outcome)
    this.unwritten.push(command)
  }

  /** Records the checksums of the code that applies new commands from now on. */
  setCode(code: CodeSums): void {
    // This is called for each command, nearly always with the same object.
    if (code === this.code) return

    if (JSON.stringify(code) !== JSON.stringify(this.code)) {
      // The code is in the first record, so the whole file must be written again.
      this.appendPoint = undefined
      this.isWritten = false
    }
    this.code = code
  }

  /** Sets `overruled` and `overruledAt`. The command 0 clears the mark. */
  markOverruled(command: number, index: Index = this.overruledAt): void {
    this.overruledAt = index
    this.overruled = command
    this.isWritten = false
  }

  /** Removes the commands up to and including this one from the known range. */
  forgetThrough(command: number): void {
    if (command <= this.after || command > this.through) return

    this.after = command
    this.isWritten = false
    this.forget((known) => known <= command)
  }

  private beginRangeAfter(command: number): void {
    this.after = command
    this.through = command
    this.forget(() => true)
  }

  /** Drops rejections. Records cannot be removed from the middle of the file, so the next write replaces all of it. */
  private forget(isForgotten: (command: number) => boolean): void {
    for (const command of this.rejected.keys()) if (isForgotten(command)) this.rejected.delete(command)
    this.appendPoint = undefined
  }

  /** Writes the changes to the page cache. Without disk space, `maintain` tries again. */
  write(): void {
    if (this.isWritten || this.hasFailed) return

    const { out, appendPoint, after, through, overruled, overruledAt } = this
    // Each record's checksum continues that of the records before it.
    let checksum = appendPoint?.checksum ?? 0
    const add = (record: FileRecord): void => {
      checksum = writeRecord(out, record, checksum, this.ports)
    }

    // Without an append point, write the head and all rejections. With one, write only the new rejections.
    out.reset()
    if (appendPoint === undefined) {
      writeFileHeader(out)
      add({ disk: this.diskId ?? '', after, code: this.code })
    }

    const commandsToWrite = appendPoint === undefined ? this.rejected.keys() : this.unwritten
    for (const command of commandsToWrite) {
      const thrown = this.rejected.get(command)
      if (thrown === undefined) continue

      // `type` is the same for every rejection, so it is not stored.
      const { type: _, ...error } = thrown
      add({ command, ...error })
    }
    this.unwritten = []

    // The next write begins here, and so replaces the progress record.
    const offset = appendPoint?.offset ?? 0
    this.appendPoint = { offset: offset + out.length, checksum }
    add({ through, overruled, overruledAt })

    const error = this.ports.disk.write(fileName, offset, out.written)
    if (error !== undefined) return this.failed(error)
    this.isWritten = true
    this.sync.noteWrite()
  }

  /** Writes the changes, and begins to sync them at once. The syncs finish even if the member halts. */
  flush(): void {
    this.write()
    if (this.isWritten) this.sync.beginNow()
  }

  get isDurable(): boolean {
    return this.isWritten && this.sync.isComplete
  }

  /** Called until `isDurable` is true: syncs the file, and repeats a write that failed. */
  maintain(): void {
    // Unlike `flush`, this begins no sync during another, or within a second of the last sync or failure.
    if (!this.sync.mayBegin) return

    this.hasFailed = false
    this.write()
    this.sync.beginIfNeeded()
  }

  /**
   * A lack of a resource, such as disk space, may pass, so `maintain` tries again. Any other error halts the member.
   */
  private failed(error: DiskError): void {
    this.appendPoint = undefined
    this.isWritten = false
    this.hasFailed = true
    this.sync.pause()

    if (error.lacks === undefined) return this.halt(diskFailure(error))
    this.ports.log.warn(`cannot write the file ${fileName} (no ${error.lacks} available): will retry`, {
      error: error.message,
    })
  }
}

function diskFailure(error: DiskError): Halt {
  return { code: 'disk', message: error.message, cause: error }
}
