import type { JSX } from 'preact'
import type { LogLook } from '../../lenses/parts/log-look.ts'
import type { LogMark, LogPanel } from '../../session/lesson.ts'
import { Prose } from '../../view/words.tsx'
import type { PictureProps } from '../picture.ts'

// A lesson introduces the features of the picture of logs one by one, such as the terms and the commit index. This file
// decides which of them are drawn, and draws their legend.

const featuresByDefault: readonly LogMark[] = ['committed', 'term', 'commit', 'next', 'no-op', 'timer', 'detail']

/** Whether to draw a feature. Each step of a lesson (`scene`) can list those that it has introduced so far. */
export function shows({ scene }: PictureProps, feature: LogMark | LogPanel): boolean {
  const shown: readonly (LogMark | LogPanel)[] = scene?.shows ?? featuresByDefault
  return shown.includes(feature)
}

interface LegendProps extends PictureProps {
  /** The members' visible states. A look's `cells` are the last entries of the member's log. */
  readonly looks: readonly (LogLook | undefined)[]
  /** Whether the table marks a leader's nextIndex. */
  readonly hasNext: boolean
}

interface LegendItem {
  readonly feature: LogMark
  readonly isInPicture: boolean
  readonly text: string
  /** The CSS classes of the sample that is drawn before the text. */
  readonly icon?: string
}

/** Explains the notations that are in the picture, once the lesson has introduced them. */
export function Legend(props: LegendProps): JSX.Element {
  const { record, looks, hasNext } = props
  // A recorded run's lens says how to show its protocol.
  const { table } = record.lens
  const cells = looks.flatMap((look) => look?.cells ?? []).filter((cell) => cell !== undefined)

  // The labels in `table` are the protocol's words: `firm` for a committed entry, and `open` for any other. `note`
  // explains the annotation on each entry, such as its term.
  const hasEntries = cells.length > 0
  const items: readonly LegendItem[] = [
    { feature: 'committed', isInPicture: hasEntries, text: table.firm, icon: 'entry-key firm-entry' },
    { feature: 'committed', isInPicture: hasEntries, text: table.open, icon: 'entry-key' },
    { feature: 'term', isInPicture: hasEntries, text: table.note },
    { feature: 'commit', isInPicture: hasEntries, text: 'commit index', icon: 'commit-key' },
    { feature: 'next', isInPicture: hasNext, text: '▲ leader’s nextIndex' },
    { feature: 'no-op', isInPicture: cells.some(({ text }) => text === 'no-op'), text: 'no-op: empty entry' },
    // Only a simulated run, which has a plan, has timers.
    { feature: 'timer', isInPicture: record.plan !== undefined, text: 'election timer', icon: 'timer-key' },
  ]

  return (
    <p class="key" translate>
      {items
        .filter(({ feature, isInPicture }) => isInPicture && shows(props, feature))
        .map(({ text, icon }) => (
          <span>
            {icon !== undefined && <i class={icon} />} <Prose text={text} />
          </span>
        ))}
    </p>
  )
}
