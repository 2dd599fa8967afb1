import { UsageError } from '../base/exit.ts'

/** An error in one line of a configuration file. */
export interface SettingFault {
  readonly line: number
  /** The error message. */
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
  if (all.length === 1) return new UsageError(`--config-file ${file}, ${all.join('')}`)
  return new UsageError(listErrors(`--config-file ${file} has`, all))
}

function listErrors(where: string, faults: readonly string[]): string {
  return [`${where} ${faults.length} errors:`, ...faults].join('\n  ')
}

/**
 * Collects errors in settings, so that one start reports all of them: errors in single lines of the file, and conflicts
 * between settings.
 */
export class SettingChecks {
  /** Undefined if there is no configuration file. */
  private readonly settingLines: SettingLines | undefined
  private readonly messages = new Set<string>()

  constructor(settingLines: SettingLines | undefined) {
    this.settingLines = settingLines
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
    this.messages.add(fault)
  }

  /** One error that lists all that were collected, or undefined if there is none. */
  get error(): UsageError | undefined {
    const { settingLines } = this
    const faults = settingLines?.faults ?? []

    // Leave out a message about a flag whose line in the file has an error: it is probably only a consequence of that.
    const flagsWithFaults = new Set(faults.map(({ flag }) => flag))
    const others = [...this.messages]
      .filter((message) => !flagsIn(message).some((flag) => flagsWithFaults.has(flag)))
      .map((message) => this.withLines(message))

    if (settingLines !== undefined && faults.length > 0) return errorInFile(settingLines.file, faults, others)
    if (others.length === 0) return undefined
    return new UsageError(others.length === 1 ? others.join('') : listErrors('the settings have', others))
  }

  /** Appends to a message the line numbers at which the configuration file sets the flags that the message names. */
  private withLines(message: string): string {
    const { settingLines } = this
    const lines = flagsIn(message).flatMap((flag) => {
      const line = settingLines?.lines.get(flag)
      return line === undefined ? [] : [`${flag} in line ${line}`]
    })

    return settingLines === undefined || lines.length === 0
      ? message
      : `${message} (${settingLines.file} sets ${lines.join(', ')})`
  }
}

function flagsIn(message: string): string[] {
  return [...new Set(message.match(/--[a-z][a-z-]*/g))]
}
