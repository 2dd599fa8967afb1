import { existsSync, realpathSync, writeFileSync } from 'node:fs'
import { basename } from 'node:path'
import type { Limits, Verdict } from 'synod/internal/history'
import { checkPage } from './check-page.ts'
import { CommandError, exitCodes, messageOf, UsageError } from '../../base/exit.ts'
import { readBytes, readStandardBytes } from '../../base/input.ts'
import { decodeText } from '../../base/text-decoding.ts'
import { printError, printJson, printLine, reader } from '../../terminal/output.ts'
import { checkWritable } from '../../terminal/check-writable.ts'
import { invocation, quoted } from '../../base/shell.ts'
import { largerHeapAdvice } from '../../terminal/heap.ts'
import { asJson, checkHistory, parseFile, type CheckedHistory, type CheckOptions } from './check-history.ts'
import { heapLeftForSearch } from './heap-estimate.ts'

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

  // The search may use the memory of --max-memory, but no more than the heap has left once the file is parsed.
  const freeBytes = heapLeftForSearch(bytes, file)
  const wantedBytes = options.maxMemory === undefined ? searchBytesDefault : options.maxMemory * 1_000_000
  const limits = limitsOf(options, Math.min(wantedBytes, freeBytes))

  const histories = parseFile(decodeText(bytes, origin), file)
  const checked = histories.map((history) => checkHistory(history, title, options, limits, file))
  for (const result of checked) {
    if (options.json === true) printJson(asJson(result, file))
    else printLine(histories.length === 1 ? result.text : `${result.heading}\n${result.text}\n`)
  }

  if (freeBytes < wantedBytes && checked.some(ranOutOfMemory)) adviseLargerHeap(freeBytes, wantedBytes)

  const worst = worstOutcome(checked)
  if (options.html !== undefined) writePage(options.html, title, checked)
  else if (options.json !== true && worst === 'not-linearizable') printLine(`\n${timelineHint(file, options)}`)

  return exitCodeByOutcome[worst]
}

function ranOutOfMemory({ verdict }: CheckedHistory): boolean {
  return verdict.outcome === 'unknown' && verdict.limit === 'memory'
}

/** If the heap's size has cut the search short, raising --max-memory would not help. This says what would. */
function adviseLargerHeap(freeBytes: number, wantedBytes: number): void {
  const megabytes = Math.floor(freeBytes / 1_000_000)
  const advice = largerHeapAdvice(wantedBytes - freeBytes)
  printError(`synod: undecided: the heap leaves only ${megabytes} MB for the search: ${advice}`)
}

function worstOutcome(checked: readonly CheckedHistory[]): Verdict['outcome'] {
  const outcomes = new Set(checked.map(({ verdict }) => verdict.outcome))
  if (outcomes.has('not-linearizable')) return 'not-linearizable'
  return outcomes.has('unknown') ? 'unknown' : 'linearizable'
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

function limitsOf({ timeout }: CheckOptions, bytes: number): Limits {
  return timeout === undefined ? { bytes } : { bytes, milliseconds: timeout * 1000, clock: () => performance.now() }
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
