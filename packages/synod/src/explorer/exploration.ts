import { messageOf, recognizeInAllCopies } from '../core/index.ts'
import type { Step } from './search/path.ts'

/** The replay file format's version. Increase it whenever an older reader would misread a file. */
export const explorationVersion = 2
/** The version of a file with `inputList`. A reader that ignored the list would report the violation as fixed. */
const versionWithInputList = 3

/** The contents of a model checker replay file: a counterexample, with the model and bounds needed to replay it. */
export interface Exploration {
  readonly model: string
  readonly bounds: Readonly<Record<string, number>>
  /** The inputs of a user's protocol, if the user has chosen them. */
  readonly inputList?: readonly unknown[]
  readonly property: string
  /** Describes the violation. */
  readonly text: string
  /** The number of the initial state. */
  readonly start: number
  /**
   * The events that lead to the violation, as text. If an event's handler makes random choices, the event has several
   * possible results, and `alternative` says which one to take.
   */
  readonly path: readonly Pick<Step, 'event' | 'alternative'>[]
}

/** The text is not a model checker replay file, or has another version. */
export class ExplorationUnreadable extends Error {
  static {
    recognizeInAllCopies(this, 'ExplorationUnreadable')
  }

  override readonly name = 'ExplorationUnreadable'
}

/**
 * The parts of an event's text between its numbers. For example, the event "1 sends 2b in 7" has the form
 * `["", " sends ", "b in ", ""]`, and the numbers 1, 2 and 7. A long run repeats a few forms with different numbers, so
 * the file stays small by listing each form only once.
 */
type Form = readonly string[]

/** An event as it is written in the file: the index of its form, its alternative, and its numbers. */
type WrittenEvent = readonly [form: number, alternative: number, ...numbers: number[]]

/** The JSON document in the file. */
interface Written extends Omit<Exploration, 'path'> {
  readonly synod: 'exploration'
  readonly version: typeof explorationVersion | typeof versionWithInputList
  readonly forms: readonly Form[]
  readonly path: readonly WrittenEvent[]
}

/** Matches integers that survive a round trip through JSON: no leading zeros, and at most 15 digits. */
const integerPattern = /(?<!\d)(0|[1-9]\d{0,14})(?!\d)/

/** Returns the text of a replay file, with one line for each form and each event. */
export function writeExploration({ path, ...rest }: Exploration): string {
  const forms = new Map<string, number>()
  const events = path.map(({ event, alternative }): WrittenEvent => {
    // The pattern has a capturing group, so the parts alternate between text and numbers.
    const parts = event.split(integerPattern)
    const form = JSON.stringify(parts.filter((_, i) => i % 2 === 0))
    const values = parts.filter((_, i) => i % 2 === 1).map(Number)

    const formIndex = forms.get(form) ?? forms.size
    forms.set(form, formIndex)
    return [formIndex, alternative, ...values]
  })

  const version = rest.inputList === undefined ? explorationVersion : versionWithInputList
  // The document is assembled by hand, to control its line breaks. `slice` removes the braces around the first fields.
  const headerFields = JSON.stringify({ synod: 'exploration', version, ...rest }).slice(1, -1)
  const lines = (items: readonly string[]): string => (items.length === 0 ? '[]' : `[\n  ${items.join(',\n  ')}\n ]`)
  const formLines = lines([...forms.keys()])
  const pathLines = lines(events.map((event) => JSON.stringify(event)))
  return `{${headerFields},\n "forms":${formLines},\n "path":${pathLines}\n}\n`
}

/** Whether the text begins like a model checker replay file. Files of version 1 begin with a `format` field. */
export function isExploration(text: string): boolean {
  return /^\s*\{\s*("synod"\s*:\s*"exploration"|"format"\s*:\s*"synod exploration 1")/.test(text)
}

/** Parses a replay file. Throws `ExplorationUnreadable`. */
export function readExploration(text: string): Exploration {
  if (!isExploration(text)) throw new ExplorationUnreadable('it does not begin with {"synod":"exploration", …')

  // A file of version 1 has no `version` field.
  const { version, forms, path, ...rest } = parseJson(text)
  if (version !== explorationVersion && version !== versionWithInputList)
    throw new ExplorationUnreadable(
      `it has format version ${JSON.stringify(version ?? 1)}, but this release uses version ${explorationVersion} or ${versionWithInputList}: explore again, or replay it with the release that wrote it`,
    )

  // The file may hold anything, so check the type of each field.
  const { model, bounds, property, text: violation, start } = rest
  const hasTexts = typeof model === 'string' && typeof property === 'string' && typeof violation === 'string'
  const hasBounds = typeof bounds === 'object' && bounds !== null
  const hasRun = isInteger(start) && isListOf(forms, isForm) && isListOf(path, isWrittenEvent)
  if (!hasTexts || !hasBounds || !hasRun)
    throw new ExplorationUnreadable('model, bounds, property, text, start, forms or path are missing')

  const { inputList } = rest
  if (inputList !== undefined && !Array.isArray(inputList)) throw new ExplorationUnreadable('inputList is not an array')

  const events = path.map((event, i) => readEvent(event, forms, i))
  return { model, bounds, ...(inputList && { inputList }), property, text: violation, start, path: events }
}

function parseJson(text: string): Partial<Written> {
  try {
    return JSON.parse(text) as Partial<Written>
  } catch (error) {
    throw new ExplorationUnreadable(`not JSON: ${messageOf(error)}`)
  }
}

/** Restores an event, by putting its numbers between the parts of its form. `at` is its index in the path. */
function readEvent(written: WrittenEvent, forms: readonly Form[], at: number): Pick<Step, 'event' | 'alternative'> {
  const [formIndex, alternative, ...values] = written
  const form = forms[formIndex]
  if (form?.length !== values.length + 1)
    throw new ExplorationUnreadable(`event ${at + 1} does not match any entry of "forms"`)

  const event = form.map((piece, i) => (i === 0 ? piece : `${values[i - 1]}${piece}`)).join('')
  return { event, alternative }
}

function isInteger(value: unknown): value is number {
  return Number.isSafeInteger(value)
}

function isListOf<T>(value: unknown, is: (item: unknown) => item is T): value is readonly T[] {
  return Array.isArray(value) && value.every(is)
}

function isForm(value: unknown): value is Form {
  return isListOf(value, (piece) => typeof piece === 'string') && value.length > 0
}

function isWrittenEvent(value: unknown): value is WrittenEvent {
  // An event has at least its form and its alternative.
  return isListOf(value, isInteger) && value.length >= 2
}
