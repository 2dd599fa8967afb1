import { UsageError } from '../base/exit.ts'

/** An error in one line of a configuration file. */
export interface SettingFault {
  readonly line: number
  readonly says: string
  /** The setting that the line was meant to set, or undefined if nothing resembles it. */
  readonly flag: string | undefined
}

/** A parsed configuration file: the line that sets each flag, and the lines with errors. */
export interface SettingLines {
  readonly file: string
  readonly lines: ReadonlyMap<string, number>
  readonly faults: readonly SettingFault[]
}

/** Builds one error from the `faults` in lines of `file`, and `others` that involve several settings. */
export function errorInFile(
  file: string,
  faults: readonly Pick<SettingFault, 'line' | 'says'>[],
  others: readonly string[] = [],
): UsageError {
  const lines = faults.toSorted((a, b) => a.line - b.line).map(({ line, says }) => `line ${line}: ${says}`)
  const all = [...lines, ...others]
  return new UsageError(
    all.length === 1 ? `--config-file ${file}, ${all.join('')}` : listed(`--config-file ${file} has`, all),
  )
}

function listed(where: string, faults: readonly string[]): string {
  return [`${where} ${faults.length} errors:`, ...faults].join('\n  ')
}

/**
 * Collects errors in settings, so that one start reports all of them: errors in single lines of the file, and conflicts
 * between settings.
 */
export class SettingChecks {
  private readonly given: SettingLines | undefined
  private readonly found = new Set<string>()

  constructor(given: SettingLines | undefined) {
    this.given = given
  }

  /** Returns undefined if the check found an error, so checks that depend on its result must be skipped. */
  run<Result>(check: () => Result): Result | undefined {
    try {
      return check()
    } catch (error) {
      if (!(error instanceof UsageError)) throw error
      this.add(error.message)
      return undefined
    }
  }

  add(fault: string): void {
    this.found.add(fault)
  }

  get error(): UsageError | undefined {
    const { given } = this
    const faults = given?.faults ?? []
    // Errors that are only a consequence of an invalid line are not reported.
    const doubtful = new Set(faults.map(({ flag }) => flag))
    const others = [...this.found]
      .filter((message) => !flagsIn(message).some((flag) => doubtful.has(flag)))
      .map((message) => this.located(message))
    if (given !== undefined && faults.length > 0) return errorInFile(given.file, faults, others)
    if (others.length === 0) return undefined
    return new UsageError(others.length === 1 ? others.join('') : listed('the settings have', others))
  }

  /** Adds the lines of the flags that the message names. */
  private located(message: string): string {
    const { given } = this
    const lines = flagsIn(message).flatMap((flag) => {
      const line = given?.lines.get(flag)
      return line === undefined ? [] : [`${flag} in line ${line}`]
    })
    return given === undefined || lines.length === 0 ? message : `${message} (${given.file} sets ${lines.join(', ')})`
  }
}

function flagsIn(message: string): string[] {
  return [...new Set(message.match(/--[a-z][a-z-]*/g))]
}
