import { isError } from '../core/index.ts'
import type { Step } from './search/path.ts'

/** The replay file format's version. Increase it whenever an older reader would misread a file. */
export const explorationVersion = 2

/** The contents of a model checker replay file: a counterexample, with the model and bounds needed to replay it. */
export interface Exploration {
  readonly model: string
  readonly bounds: Readonly<Record<string, number>>
  readonly property: string
  /** Describes the violation. */
  readonly text: string
  /** The number of the initial state. */
  readonly start: number
  readonly path: readonly Pick<Step, 'event' | 'alternative'>[]
}

/** The text is not a model checker replay file, or has another version. */
export class ExplorationUnreadable extends Error {
  override readonly name = 'ExplorationUnreadable'
}

/**
 * An event in the file: the index of its form, its alternative, and its numbers. This keeps the file small, because a
 * long run repeats a few events with different rounds and ballots.
 */
type WrittenEvent = readonly [form: number, alternative: number, ...numbers: number[]]

/** An event template: the parts of its text between the numbers. */
type Form = readonly string[]

interface Written extends Omit<Exploration, 'path'> {
  readonly synod: 'exploration'
  readonly version: typeof explorationVersion
  readonly forms: readonly Form[]
  readonly path: readonly WrittenEvent[]
}

/** Matches integers that survive a round trip through JSON: no leading zeros, and at most 15 digits. */
const numbers = /(?<!\d)(0|[1-9]\d{0,14})(?!\d)/

export function writeExploration({ path, ...rest }: Exploration): string {
  const forms = new Map<string, number>()
  const events = path.map(({ event, alternative }): WrittenEvent => {
    const parts = event.split(numbers)
    const form = JSON.stringify(parts.filter((_, i) => i % 2 === 0))
    if (!forms.has(form)) forms.set(form, forms.size)
    return [forms.get(form) ?? 0, alternative, ...parts.filter((_, i) => i % 2 === 1).map(Number)]
  })
  const head = JSON.stringify({ synod: 'exploration', version: explorationVersion, ...rest }).slice(1, -1)
  const lines = (items: readonly string[]): string => (items.length === 0 ? '[]' : `[\n  ${items.join(',\n  ')}\n ]`)
  return `{${head},\n "forms":${lines([...forms.keys()])},\n "path":${lines(events.map((event) => JSON.stringify(event)))}\n}\n`
}

/** Whether the text looks like a model checker replay file, of any version. */
export function isExploration(text: string): boolean {
  return /^\s*\{\s*("synod"\s*:\s*"exploration"|"format"\s*:\s*"synod exploration 1")/.test(text)
}

/** Throws `ExplorationUnreadable`. */
export function readExploration(text: string): Exploration {
  if (!isExploration(text)) throw new ExplorationUnreadable('it does not begin with {"synod":"exploration", …')
  const { version, forms, path, ...rest } = parsed(text)
  if (version !== explorationVersion)
    throw new ExplorationUnreadable(
      `it has format version ${JSON.stringify(version ?? 1)}, but this release uses version ${explorationVersion}: explore again, or replay it with the release that wrote it`,
    )
  const { model, bounds, property, text: broken, start } = rest
  if (
    [model, property, broken].some((one) => typeof one !== 'string') ||
    typeof bounds !== 'object' ||
    bounds === null ||
    !Number.isSafeInteger(start) ||
    !isListOf(forms, isForm) ||
    !isListOf(path, isWrittenEvent)
  )
    throw new ExplorationUnreadable('model, bounds, property, text, start, forms or path are missing')
  return {
    model: String(model),
    bounds,
    property: String(property),
    text: String(broken),
    start: Number(start),
    path: path.map((event, i) => ({ event: eventText(event, forms, i), alternative: event[1] })),
  }
}

function parsed(text: string): Partial<Written> {
  try {
    return JSON.parse(text) as Partial<Written>
  } catch (error) {
    throw new ExplorationUnreadable(`not JSON: ${isError(error) ? error.message : String(error)}`)
  }
}

function eventText([number, , ...given]: WrittenEvent, forms: readonly Form[], at: number): string {
  const form = forms[number]
  if (form?.length !== given.length + 1)
    throw new ExplorationUnreadable(`event ${at + 1} does not match any entry of "forms"`)
  return form.map((piece, i) => `${i === 0 ? '' : given[i - 1]}${piece}`).join('')
}

function isListOf<T>(value: unknown, is: (item: unknown) => item is T): value is readonly T[] {
  return Array.isArray(value) && value.every(is)
}

function isForm(value: unknown): value is Form {
  return isListOf(value, (piece) => typeof piece === 'string') && value.length > 0
}

function isWrittenEvent(value: unknown): value is WrittenEvent {
  return isListOf(value, (number): number is number => Number.isSafeInteger(number)) && value.length >= 2
}
