import { readFileSync } from 'node:fs'
import { join } from 'node:path'

// The transcripts in testdata/etcd-api hold requests to a real etcd, and its responses. Their README has the format.

/** One line of a scenario. */
export interface Line {
  readonly op?: string
  readonly request?: Json
  readonly response?: Json
  /** Counted from 1; or a role. */
  readonly member?: number | string
  readonly metadata?: Readonly<Record<string, string>>
  readonly stream?: string
  /** The client ends its side of a stream. */
  readonly closeSend?: boolean
  /** Nothing must arrive on the stream for this time. */
  readonly quietMs?: number
  /** How a whole stream looks, instead of each of its messages. */
  readonly summary?: Json
  /** The status with which the server ends the stream. */
  readonly end?: { readonly code: number; readonly message: string }
  readonly repeat?: string
  readonly level?: 'incidental'
  readonly note?: string
  readonly fact?: string
  readonly ms?: number
  readonly args?: readonly string[]
  readonly stdin?: string
  readonly code?: number
  readonly stdout?: string
  readonly stderr?: string
  readonly background?: boolean
  /** For HTTP. */
  readonly headers?: Readonly<Record<string, string>>
  readonly status?: number
  readonly contentType?: string
}

export interface Scenario {
  readonly scenario: string
  readonly members: number
  readonly flags?: readonly string[]
  readonly lines: readonly Line[]
}

export type Json = string | number | boolean | null | readonly Json[] | { readonly [name: string]: Json }

/** All files of transcripts, by name without extension. */
export const transcripts = [
  'kv',
  'txn',
  'compaction',
  'limits',
  'lease',
  'watch',
  'auth',
  'cluster',
  'lock-election',
  'clients',
  'gateway',
  'cli',
] as const

const folder = join(import.meta.dirname, '../../testdata/etcd-api')

/** The scenarios of one file, in order. */
export function scenarios(file: string): Scenario[] {
  const found: (Omit<Scenario, 'lines'> & { lines: Line[] })[] = []
  for (const text of readFileSync(join(folder, `${file}.jsonl`), 'utf8').split('\n')) {
    if (text === '') continue

    const line = JSON.parse(text) as Line & { scenario?: string; members?: number; flags?: string[] }
    if (line.scenario !== undefined) {
      const { scenario, members = 1, flags } = line
      found.push({ scenario, members, lines: [], ...(flags === undefined ? {} : { flags }) })
    } else found.at(-1)?.lines.push(line)
  }
  return found
}

/**
 * Compares responses with recorded ones that contain placeholders, such as `$id1`, for values that differ between runs.
 * The first value seen for a placeholder is bound to it for the rest of the scenario. Later responses must repeat that
 * value, and later requests get it substituted. A few placeholders are patterns instead, such as `$any` and
 * `$range:1:5`.
 */
export class Bindings {
  private readonly values = new Map<string, string>()
  private readonly elections: boolean

  /** `elections`: the leader may change at any time, and the term grows with it. */
  constructor(known: Readonly<Record<string, string>> = {}, elections = false) {
    this.elections = elections
    for (const [name, value] of Object.entries(known)) this.values.set(name, value)
  }

  /** Sets the value from here on. */
  set(placeholder: string, value: string): void {
    this.values.set(placeholder, value)
  }

  /** The placeholder may have another value from here on. */
  forget(placeholder: string): void {
    this.values.delete(placeholder)
  }

  /** Replaces the placeholders of a request by their values. */
  substitute(value: Json): Json {
    if (typeof value === 'string') return this.expand(value)
    if (isList(value)) return value.map((item) => this.substitute(item))
    if (typeof value !== 'object' || value === null) return value
    return Object.fromEntries(Object.entries(value).map(([name, inner]) => [name, this.substitute(inner)]))
  }

  /** Expands `$bytes:N` to N bytes in base64, and `$repeat:N:JSON` to a list of N values, with `<i>` as their index. */
  private expand(text: string): Json {
    const sized = /^\$bytes:(\d+)$/.exec(text)
    if (sized !== null) return Buffer.alloc(Number(sized[1]), 'v').toString('base64')

    const repeated = /^\$repeat:(\d+):(.*)$/s.exec(text)
    if (repeated !== null) {
      return Array.from({ length: Number(repeated[1]) }, (_, i) =>
        plainKeys(JSON.parse(repeated[2]?.replaceAll('<i>', String(i)) ?? '') as Json),
      )
    }

    return this.expandText(text)
  }

  /** Replaces the known placeholders of a text by their values. */
  expandText(text: string): string {
    return text.replaceAll(/\$[A-Za-z]+\d*/g, (placeholder) => this.values.get(placeholder) ?? placeholder)
  }

  /** Compares texts with placeholders; numbers may have lost their quotes. */
  textDifferences(expected: string, actual: string, path: string): string[] {
    if (expected === '$any') return []

    // Turn the expected text into a regular expression. Splitting on a group puts the placeholders at the odd indexes.
    const captured: { readonly name: string; readonly hex: boolean }[] = []
    const pattern = expected
      .split(placeholderPattern)
      .map((part, i) => (i % 2 === 0 ? escapeRegExp(part) : this.patternOf(part, captured)))
      .join('')

    const match = new RegExp(`^${pattern}$`).exec(actual)
    if (match === null) return [`${path}: ${JSON.stringify(actual)} instead of ${JSON.stringify(expected)}`]

    for (const [i, { name, hex }] of captured.entries()) {
      const value = match[i + 1] ?? ''
      this.values.set(name, hex ? String(BigInt(`0x${value}`)) : value)
    }
    return []
  }

  /** Returns the pattern for one placeholder. An unbound one becomes a capturing group, and is added to `captured`. */
  private patternOf(placeholder: string, captured: { readonly name: string; readonly hex: boolean }[]): string {
    const quotes = placeholder.startsWith('"') ? '"?' : ''
    const hex = placeholder.includes('(hex)')
    const name = placeholder.replaceAll(/"|\(hex\)/g, '')
    const known = this.values.get(name)
    const earlierGroup = captured.findIndex((item) => item.name === name)

    if (name === '$any' || name === '$hash') return `${quotes}[^\n]*?${quotes}`
    if (name === '$version') return `${quotes}[\\w.+-]+${quotes}`
    if (known !== undefined) return `${quotes}${hex ? `0*${BigInt(known).toString(16)}` : escapeRegExp(known)}${quotes}`
    if (earlierGroup >= 0) return `${quotes}\\${earlierGroup + 1}${quotes}`
    captured.push({ name, hex })
    return `${quotes}(${hex ? '[0-9a-f]+' : '[^\\s",]+'})${quotes}`
  }

  /** Lists where `actual` differs from the expected value. Sets placeholders that appear for the first time. */
  differences(expected: Json | undefined, actual: Json | undefined, path = ''): string[] {
    if (expected === '$any') return []
    if (typeof expected === 'string' && expected.startsWith('$'))
      return this.matches(expected, actual) ? [] : [`${path}: ${JSON.stringify(actual)} is no ${expected}`]
    if (typeof expected === 'string' && typeof actual === 'string' && expected.includes('$member'))
      return this.textDifferences(expected, actual, path)

    if (isList(expected) && isList(actual)) {
      const lengths =
        expected.length === actual.length ? [] : [`${path}: ${actual.length} elements instead of ${expected.length}`]
      return [...lengths, ...expected.flatMap((item, i) => this.differences(item, actual[i], `${path}[${i}]`))]
    }

    if (isRecord(expected) && isRecord(actual)) {
      const names = new Set([...Object.keys(expected), ...Object.keys(actual)])
      return [...names].flatMap((name) => this.differences(expected[name], actual[name], `${path}.${name}`))
    }

    return expected === actual ? [] : [`${path}: ${JSON.stringify(actual)} instead of ${JSON.stringify(expected)}`]
  }

  private matches(placeholder: string, actual: Json | undefined): boolean {
    if (actual === undefined) return false
    const elements = /^\$array:(\d+)$/.exec(placeholder)
    if (elements !== null) return isList(actual) && actual.length === Number(elements[1])
    const between = /^\$range:(\d+):(\d+)$/.exec(placeholder)
    if (between !== null) return Number(actual) >= Number(between[1]) && Number(actual) <= Number(between[2])
    if (placeholder.startsWith('$any') || ['$version', '$clusterVersion'].includes(placeholder)) return true

    const known = this.values.get(placeholder)
    const value = typeof actual === 'string' ? actual : JSON.stringify(actual)
    const isNewTerm = this.elections && placeholder === '$term' && Number(value) > Number(known)
    if (known !== undefined && !isNewTerm) return known === value

    this.values.set(placeholder, value)
    return true
  }
}

const placeholderPattern = /("?\$[A-Za-z]+\d*(?:\(hex\))?"?)/

function escapeRegExp(text: string): string {
  return text.replaceAll(/[\\^$.*+?()[\]{}|]/g, String.raw`\$&`)
}

/** Keys and values inside `$repeat` are plain text. */
function plainKeys(value: Json): Json {
  if (isList(value)) return value.map(plainKeys)
  if (!isRecord(value)) return value
  return Object.fromEntries(
    Object.entries(value).map(([name, inner]) => [
      name,
      typeof inner === 'string' && (name === 'key' || name === 'value')
        ? Buffer.from(inner).toString('base64')
        : plainKeys(inner),
    ]),
  )
}

function isList(value: Json | undefined): value is readonly Json[] {
  return Array.isArray(value)
}

function isRecord(value: Json | undefined): value is { readonly [name: string]: Json } {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}
