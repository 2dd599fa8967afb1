import type { JSX } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import { lessonAfter } from '../session/course.ts'
import type { Challenge } from '../session/lesson.ts'
import { lessonLink } from '../session/link.ts'
import type { FreePlayProps } from './change.ts'
import { markFinished } from './finished.ts'
import { momentText } from './moment-text.ts'
import { Prose } from './words.tsx'

/**
 * The challenge that ends a lesson: the task, and its explanation once the student has solved it or asked for the
 * solution. `change` runs an action and redraws the page.
 */
export function ChallengePanel(props: FreePlayProps & { readonly challenge: Challenge }): JSX.Element {
  const { session, change, challenge } = props
  const { isSolved, moves } = session
  const { lesson = '', solution } = session.origin
  const isExplained = isSolved || solution !== undefined
  const next = lessonAfter(lesson)

  useEffect(() => {
    if (isSolved) markFinished(lesson)
  }, [isSolved, lesson])

  const panel = useRef<HTMLElement>(null)
  const restart = (withSolution: boolean) => (): void => {
    // The button that has the focus is about to disappear.
    panel.current?.focus({ preventScroll: true })
    change(() => session.restartChallenge(withSolution))
  }

  return (
    <section ref={panel} tabIndex={-1} class={isSolved ? 'challenge solved' : 'challenge'} aria-label="Challenge">
      <div role="status">
        <p>
          <b>{isSolved ? '✓ Solved:' : 'Challenge:'}</b> <Prose text={challenge.text} />
        </p>
        {isExplained && (
          <p class="explanation">
            <Prose text={challenge.explanation} />
          </p>
        )}
      </div>
      {solution !== undefined && <Solution {...props} />}
      <div class="buttons">
        {(moves > 0 || solution !== undefined) && (
          <button type="button" class="button" onClick={restart(/* withSolution */ false)}>
            Start over
          </button>
        )}
        {isExplained ? (
          <a class="button" href={next === undefined ? '#' : lessonLink(next.name)}>
            {next === undefined ? 'All lessons' : 'Next lesson'}
          </a>
        ) : (
          <button type="button" class="button" onClick={restart(/* withSolution */ true)}>
            Show me
          </button>
        )}
      </div>
    </section>
  )
}

/** The solution's moves and its result. Each links to its moment. */
function Solution({ session, player, change }: FreePlayProps): JSX.Element {
  const { record, goalTime = record.now } = player
  const lines = [...(session.origin.solution ?? []), { at: goalTime, text: 'See the result' }]
  const goTo = (at: number): void =>
    change(() => {
      player.isPlaying = false
      return player.goTo(at)
    })

  return (
    <ol class="solution" aria-label="Solution">
      {lines.map(({ at, text }) => (
        <li>
          <button type="button" class={at <= player.at ? 'made' : ''} onClick={() => goTo(at)}>
            <time>{momentText(record, at)}</time> <span>{text}</span>
          </button>
        </li>
      ))}
    </ol>
  )
}
