import { statSync, type Stats } from 'node:fs'
import { stat } from 'node:fs/promises'
import { messageOf, type Logger } from '../../core/index.ts'

/** How often unusable files are read again. A certificate may become valid, or a read error may go away. */
const retryMs = 10_000

/** What the file system says about the files at one moment. */
export interface FileStates {
  /** In the order of the paths. If `stat` fails for a file, its entry is the error message. */
  readonly stats: readonly (Stats | string)[]
  /** Their inodes, sizes, and modification and change times. */
  readonly fingerprint: string
  /** Set if these very files have already failed to load. */
  readonly isRetry?: true
}

/**
 * Decides when a certificate, its key and its CA are read again. If the new files cannot be used, the old ones stay in
 * effect, so connections still succeed while the operator fixes the problem.
 *
 * Its owner calls `check` periodically. If that returns the files' states, it reads the files and calls `load`.
 */
export class CertificateFiles {
  /** The states before the files were first read. */
  readonly initial: FileStates
  private readonly paths: readonly string[]
  private readonly log: Logger
  /** The fingerprint at the last attempt to load the files. */
  private triedFingerprint: string
  /** The fingerprint at the last check. */
  private seenFingerprint: string
  /** When the last attempt failed, if it did. */
  private failedAt: number | undefined

  /** Create it before the files are first read, so that no later change is missed. */
  constructor(paths: readonly string[], log: Logger) {
    this.paths = paths
    this.log = log
    this.initial = this.examineSync()
    this.triedFingerprint = this.initial.fingerprint
    this.seenFingerprint = this.initial.fingerprint
  }

  /** Returns the files' current states. It blocks the main thread. */
  examineSync(): FileStates {
    const examine = (path: string): Stats | string => {
      try {
        return statSync(path)
      } catch (error) {
        return messageOf(error)
      }
    }
    return statesOf(this.paths.map(examine))
  }

  /**
   * Returns the files' states if they should be loaded now, and otherwise undefined. Files are usually replaced one by
   * one, so changed files are loaded only after they have stayed the same between two checks. With `isForced`, they are
   * always loaded. This does not block the main thread.
   */
  async check(isForced: boolean): Promise<FileStates | undefined> {
    // One file at a time, so that a mount that hangs occupies only one thread.
    const stats: (Stats | string)[] = []
    for (const path of this.paths) stats.push(await stat(path).catch(messageOf))

    const states = statesOf(stats)
    const isNew = states.fingerprint !== this.triedFingerprint
    const isSettled = states.fingerprint === this.seenFingerprint
    this.seenFingerprint = states.fingerprint

    if (isForced || (isNew && isSettled)) return states
    if (!isNew && this.isRetryDue) return { ...states, isRetry: true }
    return undefined
  }

  /**
   * Returns the result of `parse`. If that throws, this logs why and returns undefined. `until` is the old
   * certificate's expiry date, for that message.
   */
  load<Loaded>(states: FileStates, until: string, parse: () => Loaded): Loaded | undefined {
    this.triedFingerprint = states.fingerprint
    try {
      const loaded = parse()
      this.failedAt = undefined
      return loaded
    } catch (error) {
      this.failedAt = Date.now()
      const level = states.isRetry === true ? 'debug' : 'error'
      this.log[level](
        `cannot use the new certificates; the old ones stay in effect (until ${until}): ${messageOf(error)}`,
      )
      return undefined
    }
  }

  private get isRetryDue(): boolean {
    // The difference is negative if the operator has set the clock back, which may be what makes the certificate valid.
    return this.failedAt !== undefined && Math.abs(Date.now() - this.failedAt) >= retryMs
  }
}

function statesOf(stats: FileStates['stats']): FileStates {
  const fingerprints = stats.map((file) =>
    typeof file === 'string' ? file : [file.ino, file.size, file.mtimeMs, file.ctimeMs],
  )
  return { stats, fingerprint: fingerprints.join(' ') }
}
