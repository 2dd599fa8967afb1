import { statSync, type Stats } from 'node:fs'
import { stat } from 'node:fs/promises'
import { messageOf, type Logger } from '../../core/index.ts'

/** How often unusable files are read again. A certificate may become valid, or a read error may go away. */
const retryMs = 10_000

/** What the file system says about the files at one moment. */
export interface FileStates {
  /** In the order of the paths. If `stat` fails for a file, its entry is the error message. */
  readonly stats: readonly (Stats | string)[]
  /** A text that changes whenever a file does. It is made of the files' inodes, sizes and timestamps. */
  readonly fingerprint: string
  /** Set by `check` when it asks for another attempt with files that have not changed since they failed to load. */
  readonly isRetry?: true
}

/**
 * Decides when the files with a certificate, its key and its CA are read again. If the new files cannot be used, the
 * old ones stay in effect, so connections still succeed while the operator fixes the problem.
 *
 * The owner calls `check` periodically. When `check` returns the files' states, the owner reads the files, and calls
 * `load` with those states and a function that parses the contents.
 */
export class CertificateFiles {
  /** The states before the files were first read. */
  readonly initial: FileStates
  private readonly paths: readonly string[]
  private readonly log: Logger
  private fingerprintAtLastLoad: string
  private fingerprintAtLastCheck: string
  /** When the last attempt failed, if it did. */
  private failedAt: number | undefined

  /** Create it before the files are first read, so that no later change is missed. */
  constructor(paths: readonly string[], log: Logger) {
    this.paths = paths
    this.log = log
    this.initial = this.examineSync()
    this.fingerprintAtLastLoad = this.initial.fingerprint
    this.fingerprintAtLastCheck = this.initial.fingerprint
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
    const hasChanged = states.fingerprint !== this.fingerprintAtLastLoad
    const isStable = states.fingerprint === this.fingerprintAtLastCheck
    this.fingerprintAtLastCheck = states.fingerprint

    if (isForced || (hasChanged && isStable)) return states
    if (!hasChanged && this.isRetryDue) return { ...states, isRetry: true }
    return undefined
  }

  /**
   * Runs `parse` and returns its result. If `parse` throws, this logs the reason and returns undefined, and `check`
   * will ask for another attempt later. `oldExpiry` is the expiry date of the certificate in use, which the log
   * mentions.
   */
  load<Loaded>(states: FileStates, oldExpiry: string, parse: () => Loaded): Loaded | undefined {
    this.fingerprintAtLastLoad = states.fingerprint
    try {
      const loaded = parse()
      this.failedAt = undefined
      return loaded
    } catch (error) {
      this.failedAt = Date.now()
      // The operator has already been told about a failure that merely repeats.
      const level = states.isRetry === true ? 'debug' : 'error'
      this.log[level](
        `cannot use the new certificates; the old ones stay in effect (until ${oldExpiry}): ${messageOf(error)}`,
      )
      return undefined
    }
  }

  private get isRetryDue(): boolean {
    // `abs` makes a retry due also if the clock was set back, because correcting the clock may make a certificate
    // valid.
    return this.failedAt !== undefined && Math.abs(Date.now() - this.failedAt) >= retryMs
  }
}

function statesOf(stats: FileStates['stats']): FileStates {
  const fingerprints = stats.map((file) =>
    typeof file === 'string' ? file : [file.ino, file.size, file.mtimeMs, file.ctimeMs],
  )
  return { stats, fingerprint: fingerprints.join(' ') }
}
