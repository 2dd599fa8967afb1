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

/**
 * Builds one error that lists the `faults` in single lines of `file`, followed by `others`: the messages that belong to
 * no single line, such as conflicts between settings.
 */
export function errorInFile(
  file: string,
  faults: readonly Pick<SettingFault, 'line' | 'says'>[],
  others: readonly string[] = [],
): UsageError {
  const inLines = faults.toSorted((a, b) => a.line - b.line).map(({ line, says }) => `line ${line}: ${says}`)
  const all = [...inLines, ...others]
  if (all.length === 1) return new UsageError(`--config-file ${file}, ${all.join('')}`)
  return new UsageError(listErrors(`--config-file ${file} has`, all))
}

/** `subject` begins the first line, as in "the settings have 2 errors:". */
function listErrors(subject: string, messages: readonly string[]): string {
  return [`${subject} ${messages.length} errors:`, ...messages].join('\n  ')
}

/**
 * Collects errors in settings, so that one start reports all of them: errors in single lines of the file, and conflicts
 * between settings.
 */
export class SettingChecks {
  /** Undefined if there is no configuration file. */
  private readonly settingLines: SettingLines | undefined
  /** The errors that the checks have found. Two checks may find the same one, which is reported once. */
  private readonly messages = new Set<string>()

  constructor(settingLines: SettingLines | undefined) {
    this.settingLines = settingLines
  }

  /**
   * Runs a check and returns its result. If the check throws a `UsageError`, this records the error and returns
   * undefined, and the caller must skip the checks that need the result.
   */
  run<Result>(check: () => Result): Result | undefined {
    try {
      return check()
    } catch (error) {
      if (!(error instanceof UsageError)) throw error
      this.add(error.message)
      return undefined
    }
  }

  add(message: string): void {
    this.messages.add(message)
  }

  /** One error that lists all that were collected, or undefined if there is none. */
  get error(): UsageError | undefined {
    const { settingLines } = this
    const faults = settingLines?.faults ?? []

    // If the line that sets a flag is invalid, the flag keeps its default, and a check may then complain about that
    // default. Such a message is probably only a consequence of the invalid line, so leave it out.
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
    const places = flagsIn(message).flatMap((flag) => {
      const line = settingLines?.lines.get(flag)
      return line === undefined ? [] : [`${flag} in line ${line}`]
    })

    return settingLines === undefined || places.length === 0
      ? message
      : `${message} (${settingLines.file} sets ${places.join(', ')})`
  }
}

function flagsIn(message: string): string[] {
  return [...new Set(message.match(/--[a-z][a-z-]*/g))]
}
