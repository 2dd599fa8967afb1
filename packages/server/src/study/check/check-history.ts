import { printable } from 'synod/internal/core'
import { check, draw, explain, MalformedHistory, modelOf, parseHistories, verdictText } from 'synod/internal/history'
import type { Explanation, History, Limits, Verdict } from 'synod/internal/history'
import type { Picture } from '../picture/page.ts'
import { UsageError } from '../../base/exit.ts'

// Checks one of the histories in the file of `synod check`, and describes the verdict as text, a drawing and JSON.

export interface CheckOptions {
  readonly model?: string
  /** In seconds. */
  readonly timeout?: number
  /** For the search, in MB. */
  readonly maxMemory?: number
  readonly html?: string
  readonly json?: boolean
}

/** A history's verdict. It extends `Picture`, the heading, text and drawing that the page of `--html` shows. */
export interface CheckedHistory extends Picture {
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
export function checkHistory(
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

export function parseFile(content: string, file: string): readonly History[] {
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

export function asJson({ verdict, explanation, name, model, milliseconds }: CheckedHistory, file: string): object {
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
