/**
 * Turns the flags, the variables and the file of `synod replicate serve` into the options of `createClient`, which then
 * checks them.
 *
 * @module
 */
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { isPlainObject } from 'synod/internal/core'
import type { Config } from 'synod/internal/libsql/serve'
import { UsageError } from '../../base/exit.ts'
import { serveSecretVariables } from '../../config/environment.ts'
import { environmentName, isYes, parseTime } from '../../config/options.ts'
import { parseSecrets, readSecretFile } from './admin-secrets.ts'
import { loadOptions } from './options-file.ts'
import { optionSettings, type OptionSetting, type ServeFlags } from './serve-flags.ts'

export type ServeConfig = Config & { readonly http: NonNullable<Config['http']> }

type Options = Readonly<Record<string, unknown>>

const defaultListen = '127.0.0.1:8080'

/** Throws a `UsageError`. */
export async function configOf(flags: ServeFlags): Promise<ServeConfig> {
  refuseVisibleSecrets(flags)

  let options = flags.options === undefined ? {} : await loadOptions(flags.options)
  for (const setting of optionSettings) {
    const value = valueOf(setting, flags)
    if (value !== undefined) options = withValue(options, setting.option.split('.'), value)
  }

  checkComplete(options)

  const { http = {} } = options
  return { ...options, http: { listen: defaultListen, ...(http as object) } } as unknown as ServeConfig
}

/** If an option's object exists, it needs these fields. */
const neededFields = [
  ['archive', ['url']],
  ['clients', ['listen']],
  ['tlsFiles', ['caFile', 'certFile', 'keyFile']],
  ['http.tlsFiles', ['certFile', 'keyFile']],
] as const

function checkComplete(options: Options): void {
  if (options['data'] === undefined)
    throw new UsageError('--data is needed: name the directory in which to keep the database, such as ./data')

  const valueAt = (path: string): unknown =>
    path.split('.').reduce<unknown>((value, name) => (isPlainObject(value) ? value[name] : undefined), options)

  for (const [object, fields] of neededFields) {
    const given = optionSettings.find(({ option }) => option.startsWith(`${object}.`) && valueAt(option) !== undefined)
    const missing = fields.find((field) => valueAt(`${object}.${field}`) === undefined)
    if (given !== undefined && missing !== undefined)
      throw new UsageError(`${given.flag} needs ${flagOf(`${object}.${missing}`)}`)
  }
}

function refuseVisibleSecrets(flags: ServeFlags): void {
  const flag = ['--secret', '--http-token'].find((name) => flags[camelCaseOf(name)] !== undefined)
  if (flag !== undefined)
    throw new UsageError(
      `${flag} would be visible to other users of this machine: use ${flag}-file or ${environmentName(flag)}`,
    )
}

function camelCaseOf(flag: string): string {
  return flag.slice('--'.length).replaceAll(/-([a-z])/g, (_, letter: string) => letter.toUpperCase())
}

function withValue(options: Options, [name = '', ...rest]: readonly string[], value: unknown): Options {
  const inner = options[name]
  return { ...options, [name]: rest.length === 0 ? value : withValue(isPlainObject(inner) ? inner : {}, rest, value) }
}

/** Returns undefined if neither the flag nor its variable is set. */
function valueOf({ flag, argument, option }: OptionSetting, flags: ServeFlags): unknown {
  const given = flags[camelCaseOf(flag)]

  const secretVariable = environmentName(flag).replace(/_FILE$/, '')
  if (serveSecretVariables.includes(secretVariable)) return secretsOf(flag, secretVariable, given)

  if (given === undefined) return undefined
  if (argument === undefined) return isYes(given)

  const text = String(given)
  if (option === 'url') return pathToFileURL(resolve(text)).href
  if (option === 'join') return text === 'auto' ? text : text === 'true'
  if (argument === 'members') return membersIn(text)
  if (argument === 'files') return text.split(',')
  if (argument === 'number') return numberIn(text, flag)
  return argument === 'time' ? timeIn(text, flag) : text
}

function secretsOf(flag: string, variable: string, file: string | boolean | undefined): readonly string[] | undefined {
  if (typeof file === 'string') return parseSecrets(readSecretFile(file, flag), flag)
  if (process.env[variable] !== undefined) return parseSecrets(process.env[variable], variable)

  // Other empty variables are ignored, but this one must not turn security off.
  if (process.env[environmentName(flag)] === '')
    throw new UsageError(`${environmentName(flag)} is empty: set it to a path, or unset it`)
  return undefined
}

function membersIn(text: string): Record<string, string> {
  const members = new Map<string, string>()

  for (const entry of text.split(',')) {
    const [, name, address] = /^\s*([^=\s]+)=(\S+)\s*$/.exec(entry) ?? []
    if (name === undefined || address === undefined)
      throw new UsageError(`--members: ${JSON.stringify(entry)} is not NAME=HOST:PORT, such as a=db1:7001`)
    if (members.has(name)) throw new UsageError(`--members: ${name} appears twice`)

    members.set(name, address)
  }
  return Object.fromEntries(members)
}

function numberIn(text: string, flag: string): number {
  if (!/^\d+$/.test(text)) throw new UsageError(`${flag}: ${text} is not a whole number`)
  return Number(text)
}

function timeIn(text: string, flag: string): number {
  try {
    return parseTime(text)
  } catch (cause) {
    if (cause instanceof UsageError) throw new UsageError(`${flag}: ${cause.message}`, { cause })
    throw cause
  }
}

/** The library's messages name its options. These are the ones that several flags make up, or a variable. */
const otherNames = new Map([
  ['http.tlsFiles', '--http-cert and --http-key'],
  ['tlsFiles', '--cacert, --cert and --key'],
  ['tls', '--cacert, --cert and --key'],
  ['secret', 'SYNOD_SECRET'],
  ['http.token', 'SYNOD_HTTP_TOKEN'],
  ['http.readOnlyToken', 'SYNOD_HTTP_READ_ONLY_TOKEN'],
  ['http.migrationToken', 'SYNOD_HTTP_MIGRATION_TOKEN'],
  ['archive', '--archive'],
  ['restore', '--restore'],
  ['from', '--restore-from'],
  ['lineage', '--restore-lineage'],
  ['clients', '--clients-listen'],
])

function flagOf(name: string): string | undefined {
  return otherNames.get(name) ?? optionSettings.find(({ option }) => option === name)?.flag
}

/** Replaces the names of options with those of flags, at the start of a message and between backticks. */
export function withFlagNames(message: string): string {
  const withRestoreFlags = message.replaceAll(
    /`restore: \{ (\w+): '?([^'`]*?)'? \}`(?: in `archive`)?/g,
    '--restore-$1 $2',
  )

  // An option at the start is followed by a colon or a verb. An ordinary sentence may begin with the same word.
  return withRestoreFlags
    .replace(/^createClient: /, '')
    .replace(/^archive: `keep`/, '--archive-keep')
    .replace(/^[\w.]+(?=: | needs | must )/, (name) => flagOf(name) ?? name)
    .replaceAll(/`([\w.]+)(?:: true)?`/g, (quoted, name: string) => flagOf(name) ?? quoted)
}
