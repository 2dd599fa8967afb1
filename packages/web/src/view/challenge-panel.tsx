import type { JSX } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { lessonAfter } from '../session/course.ts'
import type { Challenge } from '../session/lesson.ts'
import { lessonLink } from '../session/link.ts'
import type { FreePlayProps } from './change.ts'
import { momentText } from './moment-text.ts'
import { markFinished } from './progress.ts'
import { Prose } from './words.tsx'

/**
 * The challenge that ends a lesson. The student tries to reach a goal in free play by making moves, such as crashing a
 * member. The panel shows the task, and adds the explanation once the student has solved it or pressed "Show me".
 */
export function ChallengePanel(props: FreePlayProps & { readonly challenge: Challenge }): JSX.Element {
  // `change` runs an action and redraws the page.
  const { session, change, challenge } = props
  const { isSolved, isExplained, moves: moveCount } = session
  // `origin` says where the run comes from. It has a `solution` only after "Show me".
  const { lesson = '', solution } = session.origin
  const next = lessonAfter(lesson)

  useLayoutEffect(() => {
    if (!isSolved) return

    markFinished(lesson)
    // A reload would otherwise return to the last move, which comes before the goal.
    session.keepWork()
    scrollToPicture()
  }, [isSolved, lesson, session])

  const panel = useRef<HTMLElement>(null)
  const restart = ({ withSolution }: { withSolution: boolean }): void => {
    // The pressed button is about to disappear. Move the keyboard focus to the panel, so that the focus is not lost.
    panel.current?.focus({ preventScroll: true })
    change(() => session.restartChallenge(withSolution))
    scrollToPicture()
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
        {(moveCount > 0 || solution !== undefined) && (
          <button type="button" class="button" onClick={() => restart({ withSolution: false })}>
            Start over
          </button>
        )}
        {isExplained ? (
          <a class="button" href={next === undefined ? '#' : lessonLink(next.name)}>
            {next === undefined ? 'All lessons' : 'Next lesson'}
          </a>
        ) : (
          <button type="button" class="button" onClick={() => restart({ withSolution: true })}>
            Show me
          </button>
        )}
      </div>
    </section>
  )
}

/** Lists the solution's moves, and then its result. A click on a line goes to that moment of the run. */
function Solution({ session, player, change }: FreePlayProps): JSX.Element {
  // `goalTime` is when the run reaches the challenge's goal. If that is unknown, use the end of the recorded run.
  const { record, goalTime = record.now } = player
  const lines = [...(session.origin.solution ?? []), { at: goalTime, text: 'See the result' }]

  const goTo = (at: number): void => {
    change(() => {
      player.isPlaying = false
      return player.goTo(at)
    })
    scrollToPicture()
  }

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

/** While a solution or a result is shown, the picture is at the top of the page. On a phone, this panel is then below it. */
function scrollToPicture(): void {
  scrollTo(0, 0)
}
