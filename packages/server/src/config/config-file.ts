import type { Command, Option } from 'commander'
import { InvalidArgumentError } from 'commander'
import { isAlias, isMap, isScalar, isSeq, LineCounter, parseDocument } from 'yaml'
import type { Document, Node, YAMLMap } from 'yaml'
import { refusalOfEtcdFlag, ownFlagOf } from './etcd-flags.ts'
import { UsageError } from '../base/exit.ts'
import { readText } from '../base/input.ts'
import { takesValue, yesOrNo } from './options.ts'
import { parseAddresses, parseClientAddresses } from './addresses.ts'
import { startSettings } from './start-settings.ts'
import { errorInFile } from './setting-lines.ts'
import type { SettingFault, SettingLines } from './setting-lines.ts'
import { closest } from '../base/suggestions.ts'

/** Maps the keys in the TLS sections of etcd's configuration files to flag names, by section. */
const tlsSections: Readonly<Record<string, (name: string) => string>> = {
  'client-transport-security': (name) => (name.startsWith('allowed-') ? `client-cert-${name}` : name),
  'peer-transport-security': (name) => (name.startsWith('allowed-') ? `peer-cert-${name}` : `peer-${name}`),
}

/** Matches the keys that such a section may contain, besides `allowed-…`. Others, such as `name`, are errors there. */
const tlsKeyPattern = /cert|key-file|trusted-ca-file|auto-tls|crl-file|skip-client-san/

/** The candidates to suggest for an unknown key. */
const settingNames = startSettings.flatMap(({ flag, hidden }) => (hidden === true ? [] : [flag.slice('--'.length)]))

/** Flags that a configuration file cannot set. */
const neverInFiles: ReadonlySet<string> = new Set(['config-file', 'help'])

/**
 * Applies a YAML or JSON configuration file. Its keys are the flag names without the dashes, and a key without a value
 * sets nothing. Flags and environment variables take precedence. Returns every error with its line, so that
 * `resolveConfig` can report them together with conflicts between settings. An unknown key is always an error: a member
 * that silently starts with a default is worse than one that does not start. `overridden` in the result has a message
 * for each setting of the file that an environment variable overrides.
 */
export function applyConfigFile(command: Command, file: string): SettingLines & { readonly overridden: string[] } {
  const settings = new SettingsFile(command, readText(file, `--config-file ${file}`))
  settings.read()
  if (!settings.isReadable) throw errorInFile(file, settings.faults)
  if (settings.isBlank) {
    throw new UsageError(
      `--config-file ${file} is empty, so the member would form a new single-member cluster with the defaults. If you want that, omit the flag`,
    )
  }

  const overridden: string[] = []
  for (const [option, value] of settings.values) {
    const key = option.attributeName()
    const source = command.getOptionValueSource(key)
    if (source === undefined || source === 'default') command.setOptionValueWithSource(key, value, 'config')
    else if (source === 'env' && command.getOptionValue(key) !== value)
      overridden.push(`the environment variable ${option.envVar} overrides ${option.name()} in ${file}`)
  }

  return { file, lines: settings.lines, faults: settings.faults, overridden }
}

/** Parses a configuration file into values for a command's options, and collects every error with its line. */
class SettingsFile {
  readonly faults: SettingFault[] = []
  readonly values = new Map<Option, unknown>()
  /** The line that sets each flag. */
  readonly lines = new Map<string, number>()
  /** The file has not even a comment, so it was probably left empty by mistake. */
  readonly isBlank: boolean
  /** The file is valid YAML, so its settings are known. */
  readonly isReadable: boolean
  private readonly options: ReadonlyMap<string, Option>
  private readonly text: string
  private readonly document: Document
  /** Converts an offset in the text to its line. Parameters named `at` are such offsets. */
  private readonly counter = new LineCounter()

  constructor(command: Command, text: string) {
    this.isBlank = text.trim() === ''

    const settable = command.options.filter((option) => !option.negate && !neverInFiles.has(keyOf(option)))
    this.options = new Map(settable.map((option) => [keyOf(option), option]))

    // A line ends with \n, \r\n or \r (YAML 1.2, §5.4); the parser does not support the last one.
    this.text = text.replaceAll(/\r\n?/g, '\n')
    // Keep every value as written, so that a token such as 12e3 does not become a number.
    this.document = parseDocument(this.text, { schema: 'failsafe', prettyErrors: false, lineCounter: this.counter })
    this.isReadable = this.document.errors.length === 0
  }

  read(): void {
    const { errors, warnings, contents } = this.document
    for (const { pos, code, message } of [...errors, ...warnings]) {
      const problem =
        code === 'MULTIPLE_DOCS' ? 'a second YAML document begins, but a file configures only one member' : message
      this.addFault(pos[0], problem + this.invisibleCharacterNote(pos[0]))
    }

    if (!this.isReadable || contents === null) return
    if (isMap(contents)) this.readTopLevel(contents)
    else this.addFault(contents.range?.[0] ?? 0, 'expected one setting per line, such as name: a')
  }

  /** Reads the top level of the file: settings, and the sections in which etcd groups some of them. */
  private readTopLevel(map: YAMLMap): void {
    for (const { key, value } of map.items) {
      const at = offsetOf(key)
      const name = nameOf(key)
      const node = this.resolveAlias(value)

      if (Object.hasOwn(tlsSections, name)) this.readTlsSection(name, node, at)
      else if (name === 'socket-options') this.readSocketOptions(node, at)
      else if (name === 'discovery-config') this.readDiscovery(node)
      else this.readSetting(name, name, node, at)
    }
  }

  private resolveAlias(value: unknown): Node | null | undefined {
    return isAlias(value) ? value.resolve(this.document) : (value as Node | null)
  }

  private readTlsSection(section: string, node: Node | null | undefined, at: number): void {
    if (isNothing(node)) return
    if (!isMap(node)) {
      this.addFault(at, `${section}: expected one setting per line, such as cert-file: server.crt`)
      return
    }

    for (const { key, value } of node.items) {
      const name = nameOf(key)
      const written = `${section}.${name}`
      if (tlsKeyPattern.test(name) || name.startsWith('allowed-')) {
        this.readSetting(tlsSections[section]?.(name) ?? name, written, this.resolveAlias(value), offsetOf(key))
      } else {
        const expected = 'cert-file, key-file, trusted-ca-file or client-cert-auth'
        this.addFault(offsetOf(key), `${written} is unknown: expected ${expected}`)
      }
    }
  }

  private readSocketOptions(node: Node | null | undefined, at: number): void {
    if (isNothing(node)) return
    if (!isMap<Node, Node | null>(node)) {
      this.addFault(at, 'socket-options: expected one setting per line, such as reuse-port: true')
      return
    }

    for (const { key, value } of node.items)
      this.readSetting(`socket-${String(key)}`, `socket-options.${String(key)}`, value, offsetOf(key))
  }

  /**
   * Reads the keys that turn etcd's discovery on, `token` and `endpoints`, at any depth of the section. The other keys
   * are skipped: without those two, they have no effect in etcd either.
   */
  private readDiscovery(node: Node | null | undefined): void {
    if (!isMap<Node, Node | null>(node)) return

    for (const { key, value } of node.items) {
      const name = String(key)
      if (name !== 'token' && name !== 'endpoints') this.readDiscovery(value)
      else this.readSetting(`discovery-${name}`, `discovery-config.${name}`, value, offsetOf(key))
    }
  }

  /** `name` is the flag's name, `written` the key as the file has it, and `at` the key's offset in the text. */
  private readSetting(name: string, written: string, node: Node | null | undefined, at: number): void {
    const option = this.options.get(name)
    if (option === undefined) {
      this.reportUnknown(at, name, written)
      return
    }

    // An etcd alias and Synod's own flag are the same setting.
    const flag = ownFlagOf(`--${name}`)
    const earlierLine = this.lines.get(flag)
    try {
      const text = textOf(node)
      // A key without a value is treated as absent.
      if (text === undefined) return
      if (earlierLine !== undefined) {
        this.addFault(at, `${written} is already set in line ${earlierLine}: remove one of them`)
        return
      }

      this.lines.set(flag, this.counter.linePos(at).line)
      this.values.set(option, valueOf(option, text))

      // URLs are parsed again later, but an error here gets its line.
      if (/client(-http)?-urls$/.test(name)) parseClientAddresses(text, written)
      else if (name.endsWith('-urls')) parseAddresses(text, written)
    } catch (error) {
      if (!(error instanceof InvalidArgumentError || error instanceof UsageError)) throw error
      const problem = error.message.startsWith(`${written}: `) ? error.message : `${written}: ${error.message}`
      this.addFault(at, problem, flag)
    }
  }

  private addFault(offset: number, problem: string, flag?: string): void {
    this.faults.push({ line: this.counter.linePos(offset).line, says: problem, flag })
  }

  /**
   * Returns an addition to an error message if the line has an invisible character, and otherwise ''. A line that looks
   * right but is wrong was often copied from a web page.
   */
  private invisibleCharacterNote(offset: number): string {
    const line = this.text.split('\n')[this.counter.linePos(offset).line - 1] ?? ''
    const [stray] = /(?! )[\p{Zs}\p{Cf}]/u.exec(line) ?? []
    return stray === undefined ? '' : `; the line has ${describeCharacter(stray)}`
  }

  private reportUnknown(at: number, name: string, written: string): void {
    const suggestion = closest(name, settingNames)
    if (suggestion === undefined)
      this.addFault(at, `${written} is unknown: keys must be flag names, see \`synod start --help\``)
    else this.addFault(at, `${written} is unknown: did you mean ${suggestion}?`, `--${suggestion}`)
  }
}

/** The key that sets an option: its flag without the dashes. */
function keyOf({ long = '' }: Option): string {
  return long.slice('--'.length)
}

function nameOf(key: unknown): string {
  return isScalar(key) ? String(key.value) : ''
}

function offsetOf(node: unknown): number {
  return (node as Node | null)?.range?.[0] ?? 0
}

/** `name:`, `name: ~` and `name: null` have no value. In quotes, the last two are strings. */
function isNothing(node: Node | null | undefined): boolean {
  if (node === null || node === undefined) return true
  return isScalar(node) && (node.value === '' || (node.type === 'PLAIN' && /^(~|null)$/i.test(String(node.value))))
}

/** Returns undefined if there is no value. A list is equivalent to comma-separated values. */
function textOf(node: Node | null | undefined): string | undefined {
  if (isNothing(node)) return undefined
  if (isSeq(node)) {
    const parts = node.items.map((item) => (isSeq(item) ? undefined : textOf(item as Node | null)))
    if (parts.includes(undefined)) throw new UsageError('expected a value, or a list of values')
    return parts.length === 0 ? undefined : parts.join(',')
  }
  if (!isScalar(node)) throw new UsageError('expected a value, or a list of values')

  // Drop the final newline of a block scalar.
  const isBlock = node.type?.startsWith('BLOCK_') === true
  const text = isBlock ? String(node.value).replace(/\n+$/, '') : String(node.value)

  // Refuse invisible characters anywhere, and spaces or typographic quotes at either end.
  const [, stray] = /([\p{Cc}\p{Cf}\p{Zl}\p{Zp}]|(?! )\p{Zs}|^ | $|^[“”„«»‘’‚]|[“”„«»‘’]$)/u.exec(text) ?? []
  if (stray === undefined) return text
  throw new UsageError(
    `${JSON.stringify(text)} has ${describeCharacter(stray)}, which is not allowed in a setting: retype the value`,
  )
}

/** Names a character that is invisible, or that looks like another one. */
function describeCharacter(character: string): string {
  const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')
  if (character === ' ') return 'a space at its beginning or end'
  return /\p{P}/u.test(character) ? `the quotation mark ${character}` : `the invisible character U+${code}`
}

/** Helm and other Go programs write large integers as `8e+09`. */
function withoutExponent(text: string): string {
  return /^\d+(\.\d+)?e\+?\d+$/i.test(text) ? String(Number(text)) : text
}

/** Converts a setting's text as the command line would. Throws a `UsageError` if it is invalid. */
function valueOf(option: Option, text: string): unknown {
  const refusal = refusalOfEtcdFlag(option.long ?? '', text)
  if (refusal !== undefined) throw new UsageError(`${JSON.stringify(text)}: ${refusal}`)

  if (!takesValue(option)) {
    const isOn = yesOrNo(text)
    if (isOn === undefined) throw new UsageError(`${JSON.stringify(text)}: expected true or false`)
    return isOn
  }

  try {
    return option.parseArg === undefined ? text : option.parseArg(withoutExponent(text), undefined)
  } catch (error) {
    if (error instanceof InvalidArgumentError) throw new UsageError(`${JSON.stringify(text)}: ${error.message}`)
    throw error
  }
}
