import { existsSync, realpathSync, writeFileSync } from 'node:fs'
import { basename } from 'node:path'
import { printable } from 'synod/internal/core'
import { check, draw, explain, MalformedHistory, modelOf, parseHistories, verdictText } from 'synod/internal/history'
import type { Explanation, History, Limits, Verdict } from 'synod/internal/history'
import type { Picture } from '../picture/page.ts'
import { checkPage } from './check-page.ts'
import { CommandError, exitCodes, messageOf, UsageError } from '../../base/exit.ts'
import { readBytes, readStandardBytes } from '../../base/input.ts'
import { decodeText } from '../../base/text-decoding.ts'
import { printError, printJson, printLine, reader } from '../../terminal/output.ts'
import { checkWritable } from '../../terminal/check-writable.ts'
import { invocation, quoted } from '../../base/shell.ts'
import { freeHeapBytes, largerHeapAdvice } from '../../terminal/heap.ts'

export interface CheckOptions {
  readonly model?: string
  /** In seconds. */
  readonly timeout?: number
  /** For the search, in MB. */
  readonly maxMemory?: number
  readonly html?: string
  readonly json?: boolean
}

/**
 * The exit codes are 0 for linearizable, 1 for not linearizable, and 2 for no verdict, as in other checkers. Synod's
 * other commands use 2 for a usage error, hence the name of that constant.
 */
const exitCodeByOutcome = {
  linearizable: exitCodes.ok,
  'not-linearizable': exitCodes.failed,
  unknown: exitCodes.usage,
} as const

/** Files have the default size limit. This is the advice for one that exceeds it. */
const inputLimit = { advice: 'Split the history into several files, each with a shorter run or fewer keys' }

// Checking a history is a search for a valid order of its operations, which can take much memory.
const searchBytesDefault = 2 ** 30
/** With less free memory than this, the search is not even started. */
const searchBytesMin = 1_000_000

/**
 * `synod check`: checks whether the histories in a file are linearizable, and returns the exit code. The file `-` is
 * standard input.
 *
 * Other commands exit with 1 after an internal error. Here, 1 must always mean "not linearizable", so such an error is
 * turned into a `UsageError`, which exits with 2.
 */
export async function checkFile(file: string, options: CheckOptions): Promise<number> {
  // Normally the program ends when its output is closed, as in `synod check … | head`. But the exit code is the result
  // here. So declare that this command needs no reader of its output, which lets the check finish.
  reader.needed = false
  try {
    return await checkHistories(file, options)
  } catch (error) {
    if (error instanceof CommandError) throw error
    throw new UsageError(`no verdict for ${file}: ${messageOf(error)}`, { cause: error })
  }
}

async function checkHistories(file: string, options: CheckOptions): Promise<number> {
  if (options.html !== undefined) checkOutputPath(options.html, file)

  const isStandardInput = file === '-'
  // `title` heads the output. `origin` is how errors about reading the input refer to it.
  const title = isStandardInput ? 'standard input' : basename(file)
  const origin = isStandardInput ? 'standard input' : file
  const bytes = isStandardInput ? await readStandardBytes(inputLimit) : readBytes(file, origin, inputLimit)

  // Running out of heap would crash the process. So estimate what the parsed history will take, and limit the search to
  // the rest.
  const freeBytes = freeHeapBytes() - heapNeeded(bytes)
  if (freeBytes < searchBytesMin)
    throw new UsageError(
      `${file}: undecided: the history does not fit in memory: ${largerHeapAdvice(searchBytesMin - freeBytes)}`,
    )
  const wantedBytes = options.maxMemory === undefined ? searchBytesDefault : options.maxMemory * 1_000_000
  const limits = limitsOf(options, Math.min(wantedBytes, freeBytes))

  const histories = parseFile(decodeText(bytes, origin), file)
  const checked = histories.map((history) => checkHistory(history, title, options, limits, file))
  for (const result of checked) {
    if (options.json === true) printJson(asJson(result, file))
    else printLine(histories.length === 1 ? result.text : `${result.heading}\n${result.text}\n`)
  }

  // If the heap's size has cut the search short, raising --max-memory would not help. Say what would.
  const ranOutOfMemory = checked.some(({ verdict }) => verdict.outcome === 'unknown' && verdict.limit === 'memory')
  if (ranOutOfMemory && freeBytes < wantedBytes) {
    const megabytes = Math.floor(freeBytes / 1_000_000)
    const advice = largerHeapAdvice(wantedBytes - freeBytes)
    printError(`synod: undecided: the heap leaves only ${megabytes} MB for the search: ${advice}`)
  }

  const worst = worstOutcome(checked)
  if (options.html !== undefined) writePage(options.html, title, checked)
  else if (options.json !== true && worst === 'not-linearizable') printLine(`\n${timelineHint(file, options)}`)

  return exitCodeByOutcome[worst]
}

function worstOutcome(checked: readonly CheckedHistory[]): Verdict['outcome'] {
  const outcomes = new Set(checked.map(({ verdict }) => verdict.outcome))
  if (outcomes.has('not-linearizable')) return 'not-linearizable'
  return outcomes.has('unknown') ? 'unknown' : 'linearizable'
}

/**
 * How many bytes of heap one byte of input is estimated to cost after parsing, indexed by that byte's value. Most cost
 * little. But a line break stands for a whole event, a bracket for an object or an array, and a comma for a field.
 */
const heapPerByte = Uint16Array.from({ length: 256 }, (_, byte) => {
  const character = String.fromCharCode(byte)
  if ('\n\r'.includes(character)) return 300
  if ('{['.includes(character)) return 80
  return character === ',' ? 24 : 4
})

/** An estimate, on the high side, of the heap that a history takes apart from the search. */
function heapNeeded(bytes: Uint8Array): number {
  let sum = 0
  for (let at = 0; at < bytes.length; at++) sum += heapPerByte[bytes[at] ?? 0] ?? 0
  return sum
}

/** Throws `UsageError`. Called first, so that an unwritable path is reported before a search that may take minutes. */
function checkOutputPath(html: string, file: string): void {
  checkWritable(html)

  const isInput = file !== '-' && existsSync(html) && existsSync(file) && realpathSync(html) === realpathSync(file)
  if (isInput) throw new UsageError(`--html ${html} is the history itself: choose another file`)
}

/** Says how to get a timeline. Standard input cannot be read a second time, so it gets no command. */
function timelineHint(file: string, { model }: CheckOptions): string {
  if (file === '-') return 'With --html history.html, the same command also writes an interactive timeline.'

  const modelFlag = model === undefined ? '' : `--model ${quoted(model)} `
  return `For an interactive timeline, run: ${invocation()} check ${quoted(file)} ${modelFlag}--html history.html`
}

/** A history's verdict. It extends `Picture`, the heading, text and drawing that the page of `--html` shows. */
interface CheckedHistory extends Picture {
  readonly verdict: Verdict
  /** Why the history is not linearizable. Undefined for the other verdicts. */
  readonly explanation: Explanation | undefined
  /** The name that the history has within its file, if any. */
  readonly name: string | undefined
  readonly model: string
  readonly milliseconds: number
}

/** Drawing takes time, so this takes its place unless `--html` was given. */
const noDrawing: Picture['drawing'] = { lanes: [], calls: [], partials: [], states: [], operations: 0 }

/** Checks one history from `file`. Its heading shows the history's own name, or else `title`. */
function checkHistory(
  history: History,
  title: string,
  options: CheckOptions,
  limits: Limits,
  file: string,
): CheckedHistory {
  const where = history.name === undefined ? file : `${file}: ${printable(history.name)}`
  if (history.events.length === 0)
    throw new UsageError(`${where}: there is nothing to check: the history has no events`)

  const model = withUsageErrors(where, () => modelOf(history, options.model))
  const began = performance.now()
  const verdict = withUsageErrors(where, () => check(history, model, limits))
  const milliseconds = performance.now() - began

  const explanation = verdict.outcome === 'not-linearizable' ? explain(verdict, model, limits) : undefined
  const sign = { linearizable: '✓', 'not-linearizable': '✗', unknown: '?' }[verdict.outcome]
  return {
    heading: `${sign} ${printable(history.name ?? title)} (model: ${model.name})`,
    text: verdictText(verdict, model, explanation),
    outcome: verdict.outcome,
    drawing: options.html === undefined ? noDrawing : draw(history, model, verdict, explanation, limits),
    verdict,
    explanation,
    name: history.name,
    model: model.name,
    milliseconds,
  }
}

function limitsOf({ timeout }: CheckOptions, bytes: number): Limits {
  return timeout === undefined ? { bytes } : { bytes, milliseconds: timeout * 1000, clock: () => performance.now() }
}

function parseFile(content: string, file: string): readonly History[] {
  return withUsageErrors(file, () => parseHistories(content))
}

/** Reports a malformed history as a usage error, without a stack trace. */
function withUsageErrors<T>(where: string, run: () => T): T {
  try {
    return run()
  } catch (error) {
    if (!(error instanceof MalformedHistory)) throw error
    throw new UsageError(`${where}: ${error.message}`)
  }
}

function asJson({ verdict, explanation, name, model, milliseconds }: CheckedHistory, file: string): object {
  const { outcome, steps, bytes, partitions, operations } = verdict
  return {
    file,
    ...(name === undefined ? {} : { name }),
    model,
    outcome,
    ...(verdict.outcome === 'unknown' ? { limit: verdict.limit, unfinished: verdict.unfinished } : {}),
    ...explanation,
    operations,
    partitions,
    steps,
    bytes,
    milliseconds: Math.round(milliseconds),
  }
}

/** Writes the page of `--html`. A failure is printed and not thrown, because the verdict's exit code is still valid. */
function writePage(path: string, title: string, checked: readonly CheckedHistory[]): void {
  const pictures = checked.map(({ heading, text, outcome, drawing }) => ({ heading, text, outcome, drawing }))
  try {
    writeFileSync(path, checkPage(title, pictures))
  } catch (error) {
    printError(`synod: the timeline cannot be written to ${path}: ${messageOf(error)}`)
  }
}
