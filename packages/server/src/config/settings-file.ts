import type { Command, Option } from 'commander'
import { InvalidArgumentError } from 'commander'
import { isMap, LineCounter, parseDocument } from 'yaml'
import type { Document } from 'yaml'
import { ownFlagOf } from './etcd/etcd-flag-values.ts'
import { UsageError } from '../base/exit.ts'
import { parseAddresses, parseClientAddresses } from './addresses.ts'
import { startSettings } from './start-settings.ts'
import type { SettingFault } from './setting-lines.ts'
import { closest } from '../base/suggestions.ts'
import { visitSettings, type SettingKey, type ValueNode } from './setting-keys.ts'
import { describeCharacter, valueOf, valueTextOf } from './setting-values.ts'

// Reads a configuration file into values for the options of commander, our command-line parser. config-file.ts then
// applies the values.

/** The candidates to suggest for an unknown key. */
const settingNames = startSettings.flatMap(({ flag, hidden }) => (hidden === true ? [] : [flag.slice('--'.length)]))

/** Flags that a configuration file cannot set. */
const neverInFiles: ReadonlySet<string> = new Set(['config-file', 'help'])

/** Parses a configuration file into values for a command's options, and collects every error with its line. */
export class SettingsFile {
  /** The errors, each with its line. */
  readonly faults: SettingFault[] = []
  /** The parsed value of each option that the file sets. */
  readonly values = new Map<Option, unknown>()
  /** The line that sets each flag. */
  readonly lines = new Map<string, number>()
  /** The file has not even a comment, so it was probably left empty by mistake. */
  readonly isBlank: boolean
  /** False after a syntax error. No settings are read then. */
  readonly isValidYaml: boolean
  /** The options that a file may set, by their flag's name without the dashes. */
  private readonly options: ReadonlyMap<string, Option>
  private readonly text: string
  private readonly document: Document
  /** Converts an offset in the text to its line. */
  private readonly lineCounter = new LineCounter()

  constructor(command: Command, text: string) {
    this.isBlank = text.trim() === ''

    // commander marks the `--no-…` form of a boolean flag with `negate`. A file writes `false` instead.
    const settable = command.options.filter((option) => !option.negate && !neverInFiles.has(flagNameOf(option)))
    this.options = new Map(settable.map((option) => [flagNameOf(option), option]))

    // YAML also allows a line to end with a lone \r (YAML 1.2, §5.4), which the parser does not support.
    this.text = text.replaceAll(/\r\n?/g, '\n')
    // The failsafe schema keeps every value as a string, so that a token such as 12e3 does not become a number.
    this.document = parseDocument(this.text, { schema: 'failsafe', prettyErrors: false, lineCounter: this.lineCounter })
    this.isValidYaml = this.document.errors.length === 0
  }

  /** Fills `values`, `lines` and `faults`. */
  read(): void {
    const { errors, warnings, contents } = this.document
    for (const { pos, code, message } of [...errors, ...warnings]) {
      const problem =
        code === 'MULTIPLE_DOCS' ? 'a second YAML document begins, but a file configures only one member' : message
      this.addFault(pos[0], problem + this.invisibleCharacterNote(pos[0]))
    }

    if (!this.isValidYaml || contents === null) return
    if (!isMap(contents)) {
      this.addFault(contents.range?.[0] ?? 0, 'expected one setting per line, such as name: a')
      return
    }

    visitSettings(this.document, contents, {
      onSetting: (key, node) => this.readSetting(key, node),
      onFault: (offset, problem) => this.addFault(offset, problem),
    })
  }

  /** Records the value of one key, or what is wrong with it. */
  private readSetting(key: SettingKey, node: ValueNode): void {
    const { flagName, label, offset } = key
    const option = this.options.get(flagName)
    if (option === undefined) {
      this.reportUnknown(key)
      return
    }

    // Some of etcd's flags are other names for one of Synod's. Lines are recorded under Synod's name, so that a setting
    // which the file has under both names counts as set twice.
    const flag = ownFlagOf(`--${flagName}`)
    const earlierLine = this.lines.get(flag)
    try {
      const text = valueTextOf(node)
      // A key without a value is treated as absent.
      if (text === undefined) return
      if (earlierLine !== undefined) {
        this.addFault(offset, `${label} is already set in line ${earlierLine}: remove one of them`)
        return
      }

      this.lines.set(flag, this.lineAt(offset))
      this.values.set(option, valueOf(option, text))
      checkUrls(key, text)
    } catch (error) {
      if (!(error instanceof InvalidArgumentError || error instanceof UsageError)) throw error

      // Every message must begin with the key. Those about URLs already do.
      const problem = error.message.startsWith(`${label}: `) ? error.message : `${label}: ${error.message}`
      this.addFault(offset, problem, flag)
    }
  }

  private lineAt(offset: number): number {
    return this.lineCounter.linePos(offset).line
  }

  /** `flag` is the setting that the line was meant to set, if that is known. */
  private addFault(offset: number, problem: string, flag?: string): void {
    this.faults.push({ line: this.lineAt(offset), says: problem, flag })
  }

  /**
   * Returns an addition to an error message if the line has an invisible character, and otherwise ''. A line that looks
   * right but is wrong was often copied from a web page.
   */
  private invisibleCharacterNote(offset: number): string {
    const line = this.text.split('\n')[this.lineAt(offset) - 1] ?? ''
    // Looks for a space other than the ordinary one (Zs), or a formatting character (Cf).
    const [stray] = /(?! )[\p{Zs}\p{Cf}]/u.exec(line) ?? []
    return stray === undefined ? '' : `; the line has ${describeCharacter(stray)}`
  }

  private reportUnknown({ flagName, label, offset }: SettingKey): void {
    const suggestion = closest(flagName, settingNames)
    if (suggestion === undefined)
      this.addFault(offset, `${label} is unknown: keys must be flag names, see \`synod start --help\``)
    else this.addFault(offset, `${label} is unknown: did you mean ${suggestion}?`, `--${suggestion}`)
  }
}

/**
 * Throws if a setting that holds URLs has an invalid one. The URLs are parsed again when the member starts, but only an
 * error that is found now can be reported with its line.
 */
function checkUrls({ flagName, label }: SettingKey, text: string): void {
  if (/client(-http)?-urls$/.test(flagName)) parseClientAddresses(text, label)
  else if (flagName.endsWith('-urls')) parseAddresses(text, label)
}

/** An option's flag without the dashes, which is also the key that sets it. */
function flagNameOf({ long = '' }: Option): string {
  return long.slice('--'.length)
}
