import type { Call } from './call.ts'
import type { Verdict } from './check.ts'
import type { Explanation } from './explain.ts'
import type { Model } from './model.ts'
import { printable } from '../core/index.ts'

/** Formats a verdict as `synod check` prints it. Pass the result of `explain` to include the operations at fault. */
export function verdictText<Operation, Result, State>(
  verdict: Verdict<Operation, Result>,
  model: Model<Operation, Result, State>,
  explanation?: Explanation<Operation, Result>,
): string {
  const { operations, partitions, steps } = verdict
  const parts = partitions === 1 ? '' : ` in ${partitions} partitions`
  const cost = `${count(operations, 'operation')}${parts}, ${count(steps, 'step')}`

  switch (verdict.outcome) {
    case 'linearizable':
      return `linearizable: ${cost}`
    case 'unknown':
      return [
        `unknown: the ${verdict.limit} limit was reached: ${cost}`,
        `not checked completely: ${printable(shortList(verdict.unfinished.map(partitionName)))}`,
      ].join('\n')
    case 'not-linearizable': {
      const summary = `not linearizable: ${cost}`
      return explanation === undefined ? summary : `${summary}\n\n${explanationText(explanation, model)}`
    }
  }
}

/**
 * Formats the explanation of a violation. Suppose that a register holds 50, and a read returns the old value 7:
 *
 * - `blocked` is the first call whose response no order of the calls explains. Here it is that read.
 * - `window` has the calls that matter since the last moment with none in flight. Here it is that read alone.
 * - `before` lists the states that were possible at that moment. Here it is just 50.
 * - `proof` is like `window`, but begins at the initial state, and so also shows how the state arose.
 * - `partition` is the part of the history that has the violation, such as one key. It is '' for the whole history.
 */
function explanationText<Operation, Result, State>(
  { partition, blocked, window, before, possible, others, proof }: Explanation<Operation, Result>,
  model: Model<Operation, Result, State>,
): string {
  const where = partition === '' ? '' : ` in partition ${JSON.stringify(partition)}`
  const lines = [
    `No order explains ${model.describe(blocked.operation, blocked.result)} by client ${clientName(blocked.client)}${where}:`,
    '',
    ...callTable(window, blocked, model),
    '',
    `Possible states before these operations: ${shortList(before)}`,
  ]

  // `possible` lists the states at the blocked call's response. It is empty if there were too many to track, and is not
  // repeated if it equals the list above.
  if (possible.length > 0 && possible.join() !== before.join())
    lines.push(`Possible states when the response arrived: ${shortList(possible)}`)

  // `others` counts the calls that were left out of the window.
  if (others > 0)
    lines.push(
      `Not shown: ${count(others, 'operation')} invoked by then, either included in these states or irrelevant.`,
    )

  // The proof adds nothing unless it is longer than the window.
  if (proof.length > window.length)
    lines.push(
      '',
      'Proof from the initial state. These operations contradict each other, whatever else happened:',
      '',
      ...callTable(proof, blocked, model),
    )
  return lines.map((line) => printable(line)).join('\n')
}

/** The maximum number of rows in a table. */
const rowsMax = 50

/**
 * A table of calls with their recorded times, in which ✗ marks the blocked call. Long tables show only the last rows.
 */
function callTable<Operation, Result, State>(
  calls: readonly Call<Operation, Result>[],
  blocked: Call<Operation, Result>,
  model: Model<Operation, Result, State>,
): string[] {
  const hidden = calls.length - rowsMax
  const rows = calls.slice(-rowsMax).map((call) => {
    const isBlocked = call.client === blocked.client && call.invoked === blocked.invoked
    const operation = model.describe(call.operation, call.result)
    return [isBlocked ? '✗' : '', `${call.invoked}`, `${call.returned}`, clientName(call.client), operation]
  })

  const table = columns([['', 'from', 'to', 'client', 'operation'], ...rows])
  // The note about omitted rows goes right below the heading.
  if (hidden > 0) table.splice(1, 0, `… ${count(hidden, 'earlier operation')}`)
  return table.map((line) => `  ${line}`)
}

/** Quotes unusual names, which could contain terminal control characters. */
function clientName(client: string): string {
  return /^[\w.:@/-]+$/.test(client) ? client : JSON.stringify(client)
}

function partitionName(name: string): string {
  return name === '' ? 'the whole history' : JSON.stringify(name)
}

/** Lists up to six items, followed by the number of the rest. */
function shortList(texts: readonly string[]): string {
  const shown = texts.slice(0, 6)
  if (texts.length > shown.length) shown.push(`${texts.length - shown.length} more`)
  return shown.join(', ')
}

function count(number: number, noun: string): string {
  return `${number} ${noun}${number === 1 ? '' : 's'}`
}

/** Formats rows as lines, with their cells padded to aligned columns. */
function columns(rows: readonly (readonly string[])[]): string[] {
  const widths: number[] = []
  for (const row of rows) for (const [i, cell] of row.entries()) widths[i] = Math.max(widths[i] ?? 0, cell.length)

  return rows.map((row) => {
    const cells = row.map((cell, i) => cell.padEnd(widths[i] ?? 0))
    return cells.join('  ').trimEnd()
  })
}
