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

/** Maps the keys in the TLS sections of etcd's configuration files to flag names. */
const sections: Readonly<Record<string, (name: string) => string>> = {
  'client-transport-security': (name) => (name.startsWith('allowed-') ? `client-cert-${name}` : name),
  'peer-transport-security': (name) => (name.startsWith('allowed-') ? `peer-cert-${name}` : `peer-${name}`),
}

/** The keys that such a section may contain. Others, such as `name`, must not be read from there. */
const ofTls = /cert|key-file|trusted-ca-file|auto-tls|crl-file|skip-client-san/

/** The candidates to suggest for an unknown key. */
const settingNames = startSettings.flatMap(({ flag, hidden }) => (hidden === true ? [] : [flag.slice('--'.length)]))

/** Flags that a configuration file cannot set. */
const neverInFiles: ReadonlySet<string> = new Set(['config-file', 'help'])

/**
 * Applies a YAML or JSON configuration file. Its keys are the flag names without the dashes, and a key without a value
 * sets nothing. Flags and environment variables take precedence. Returns every error with its line, so that
 * `resolveConfig` can report them together with conflicts between settings. An unknown key is always an error: a member
 * that silently starts with a default is worse than one that does not start.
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

class SettingsFile {
  readonly faults: SettingFault[] = []
  readonly values = new Map<Option, unknown>()
  readonly lines = new Map<string, number>()
  /** The file has not even a comment, so it was probably left empty by mistake. */
  readonly isBlank: boolean
  /** The file is valid YAML, so its settings are known. */
  readonly isReadable: boolean
  private readonly options: ReadonlyMap<string, Option>
  private readonly text: string
  private readonly document: Document
  private readonly counter = new LineCounter()

  constructor(command: Command, text: string) {
    this.isBlank = text.trim() === ''
    this.options = new Map(
      command.options.flatMap((option) => {
        const name = (option.long ?? '').slice('--'.length)
        return option.negate || neverInFiles.has(name) ? [] : [[name, option] as const]
      }),
    )
    // A line ends with \n, \r\n or \r (YAML 1.2, §5.4); the parser does not support the last one.
    this.text = text.replaceAll(/\r\n?/g, '\n')
    // Keep every value as written, so that a token such as 12e3 does not become a number.
    this.document = parseDocument(this.text, { schema: 'failsafe', prettyErrors: false, lineCounter: this.counter })
    this.isReadable = this.document.errors.length === 0
  }

  read(): void {
    const { errors, warnings, contents } = this.document
    for (const { pos, code, message } of [...errors, ...warnings]) {
      const says =
        code === 'MULTIPLE_DOCS' ? 'a second YAML document begins, but a file configures only one member' : message
      this.fault(pos[0], says + this.invisibleAt(pos[0]))
    }
    if (!this.isReadable || contents === null) return
    if (isMap(contents)) this.readMap(contents, '')
    else this.fault(contents.range?.[0] ?? 0, 'expected one setting per line, such as name: a')
  }

  private readMap(map: YAMLMap, within: string): void {
    for (const { key, value } of map.items) {
      const at = placeOf(key)
      const name = isScalar(key) ? String(key.value) : ''
      const node = isAlias(value) ? value.resolve(this.document) : (value as Node | null)
      if (within === '' && Object.hasOwn(sections, name)) this.readSection(name, node, at)
      else if (within === '' && name === 'socket-options') this.readSocketOptions(node, at)
      else if (within === '' && name === 'discovery-config') this.readDiscovery(node)
      else if (within !== '' && !ofTls.test(name) && !name.startsWith('allowed-'))
        this.fault(
          at,
          `${within}.${name} is unknown: expected cert-file, key-file, trusted-ca-file or client-cert-auth`,
        )
      else this.readSetting(sections[within]?.(name) ?? name, within === '' ? name : `${within}.${name}`, node, at)
    }
  }

  private readSection(name: string, node: Node | null | undefined, at: number): void {
    if (isMap(node)) this.readMap(node, name)
    else if (!isNothing(node)) this.fault(at, `${name}: expected one setting per line, such as cert-file: server.crt`)
  }

  private readSocketOptions(node: Node | null | undefined, at: number): void {
    if (isNothing(node)) return
    if (!isMap<Node, Node | null>(node))
      return this.fault(at, 'socket-options: expected one setting per line, such as reuse-port: true')
    for (const { key, value } of node.items)
      this.readSetting(`socket-${String(key)}`, `socket-options.${String(key)}`, value, placeOf(key))
  }

  /** A token or endpoints turn discovery on. Without them, the rest of this section has no effect in etcd either. */
  private readDiscovery(node: Node | null | undefined): void {
    for (const { key, value } of isMap<Node, Node | null>(node) ? node.items : []) {
      const name = String(key)
      if (name !== 'token' && name !== 'endpoints') this.readDiscovery(value)
      else this.readSetting(`discovery-${name}`, `discovery-config.${name}`, value, placeOf(key))
    }
  }

  private readSetting(name: string, written: string, node: Node | null | undefined, at: number): void {
    const option = this.options.get(name)
    if (option === undefined) return this.unknown(at, name, written)
    const flag = `--${name}`
    const same = ownFlagOf(flag)
    const before = this.lines.get(same)
    try {
      const text = textOf(node)
      // A key without a value is treated as absent.
      if (text === undefined) return
      if (before !== undefined) return this.fault(at, `${written} is already set in line ${before}: remove one of them`)
      this.lines.set(same, this.counter.linePos(at).line)
      this.values.set(option, valueOf(option, text))
      if (/client(-http)?-urls$/.test(name)) parseClientAddresses(text, written)
      else if (name.endsWith('-urls')) parseAddresses(text, written)
    } catch (error) {
      if (!(error instanceof InvalidArgumentError || error instanceof UsageError)) throw error
      const says = error.message.startsWith(`${written}: `) ? error.message : `${written}: ${error.message}`
      this.fault(at, says, same)
    }
  }

  private fault(offset: number, says: string, flag?: string): void {
    this.faults.push({ line: this.counter.linePos(offset).line, says, flag })
  }

  /** A line that looks right and is wrong was often copied from a web page, with an invisible character. */
  private invisibleAt(offset: number): string {
    const line = this.text.split('\n')[this.counter.linePos(offset).line - 1] ?? ''
    const [stray] = /(?! )[\p{Zs}\p{Cf}]/u.exec(line) ?? []
    return stray === undefined ? '' : `; the line has ${named(stray)}`
  }

  private unknown(at: number, name: string, written: string): void {
    const meant = closest(name, settingNames)
    if (meant === undefined)
      return this.fault(at, `${written} is unknown: keys must be flag names, see \`synod start --help\``)
    this.fault(at, `${written} is unknown: did you mean ${meant}?`, `--${meant}`)
  }
}

function placeOf(node: unknown): number {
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
  const text = String(node.value).replace(node.type?.startsWith('BLOCK_') === true ? /\n+$/ : /$^/, '')
  const [, stray] = /([\p{Cc}\p{Cf}\p{Zl}\p{Zp}]|(?! )\p{Zs}|^ | $|^[“”„«»‘’‚]|[“”„«»‘’]$)/u.exec(text) ?? []
  if (stray === undefined) return text
  throw new UsageError(
    `${JSON.stringify(text)} has ${named(stray)}, which is not allowed in a setting: retype the value`,
  )
}

/** Names a character that is invisible, or that looks like another one. */
function named(character: string): string {
  const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')
  if (character === ' ') return 'a space at its beginning or end'
  return /\p{P}/u.test(character) ? `the quotation mark ${character}` : `the invisible character U+${code}`
}

/** Helm and other Go programs write large integers as `8e+09`. */
function withoutExponent(text: string): string {
  return /^\d+(\.\d+)?e\+?\d+$/i.test(text) ? String(Number(text)) : text
}

function valueOf(option: Option, text: string): unknown {
  const refusal = refusalOfEtcdFlag(option.long ?? '', text)
  if (refusal !== undefined) throw new UsageError(`${JSON.stringify(text)}: ${refusal}`)
  if (!takesValue(option)) {
    const said = yesOrNo(text)
    if (said === undefined) throw new UsageError(`${JSON.stringify(text)}: expected true or false`)
    return said
  }
  try {
    return option.parseArg === undefined ? text : option.parseArg(withoutExponent(text), undefined)
  } catch (error) {
    if (error instanceof InvalidArgumentError) throw new UsageError(`${JSON.stringify(text)}: ${error.message}`)
    throw error
  }
}
