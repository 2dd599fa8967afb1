import type { JSX } from 'preact'
import { useMemo } from 'preact/hooks'
import { bytesOf, type Base64 } from '../bytes.ts'
import { diffLines, type Run } from './diff.ts'
import { counted } from '../format.ts'
import { hexRows, readable, valueText } from './value-text.ts'

/** How many unchanged lines are shown on each side of a change. */
const contextLines = 2
const signs = { same: '  ', removed: '− ', added: '+ ' } as const

/** A value's lines as the console shows them: a hex dump if it is binary, and otherwise formatted text. */
function linesOf(value: Base64): string[] {
  if (value === '') return []

  const bytes = bytesOf(value)
  const text = valueText(bytes)
  return (text === undefined ? hexRows(bytes) : readable(text)).split('\n')
}

/** A line diff between two values of a key. It shows every changed line, and collapses long unchanged parts. */
export function Difference({ before, after }: { readonly before: Base64; readonly after: Base64 }): JSX.Element {
  return useMemo(() => {
    if (before === after)
      return <p class="summary">{after === '' ? 'The value is empty.' : 'The value is the same.'}</p>

    // A run is a sequence of lines that were all kept, all removed or all added. The first run has no change before it,
    // and the last has none after it, so those ends need no context.
    const runs = diffLines(linesOf(before), linesOf(after))
    if (runs.every(({ kind }) => kind === 'same')) return <p class="summary">Only the formatting differs.</p>

    return (
      <pre class="diff" tabindex={0} translate={false}>
        {runs.map((run, i) => (
          <Lines run={run} lead={i === 0 ? 0 : contextLines} trail={i === runs.length - 1 ? 0 : contextLines} />
        ))}
      </pre>
    )
  }, [before, after])
}

interface LinesProps {
  readonly run: Run
  /** How many lines to keep at the start of a run that is collapsed. */
  readonly lead: number
  /** How many lines to keep at its end. */
  readonly trail: number
}

/** Consecutive lines of one kind. The middle of an unchanged part is collapsed, if that hides at least two lines. */
function Lines({ run: { kind, lines }, lead, trail }: LinesProps): JSX.Element {
  const renderLines = (part: readonly string[]): JSX.Element => (
    <span class={kind}>{part.map((line) => `${signs[kind]}${line}\n`).join('')}</span>
  )

  const hidden = lines.length - lead - trail
  if (kind !== 'same' || hidden < 2) return renderLines(lines)

  return (
    <>
      {renderLines(lines.slice(0, lead))}
      <span class="skipped">{`  ${counted(hidden, 'unchanged line')}\n`}</span>
      {renderLines(lines.slice(lead + hidden))}
    </>
  )
}
