import type { JSX } from 'preact'
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks'
import { rulesOff } from '../recording/rule-switch.ts'
import { lessonAfter } from '../session/course.ts'
import { lessonLink } from '../session/link.ts'
import type { Reading, Shown } from '../session/reading.ts'
import { Ending, Quiz, StepText, type LessonProps } from './lesson-text.tsx'
import { moveBookmark } from './progress.ts'
import { Stage } from './stage.tsx'

/** Turns to a page of the lesson, and keeps it in the URL so that a reload returns there. */
export function turnTo(reading: Reading, page: number): void {
  const isAnimated = !matchMedia('(prefers-reduced-motion: reduce)').matches
  reading.turnTo(page, isAnimated)
  history.replaceState(null, '', lessonLink(reading.name, reading.page))
}

/**
 * One page of a lesson: the text with its pager, and a picture of a simulated run.
 *
 * A lesson has a page for each of its steps, then a page with a question, and then the ending, which offers a
 * challenge. Each step is a moment of the run, and turning to it animates the run up to that moment.
 */
export function LessonPage({ reading, change }: LessonProps): JSX.Element {
  // Some steps compare two runs. `reading` itself describes the first run, and `beside` the second.
  const { lesson, page, step, beside, isMoving } = reading
  const isStep = page < lesson.steps.length
  const isQuestion = page === lesson.steps.length
  const isEnding = page === reading.lastPage

  // Draws one run. Its `scene` says what the picture shows in this step, and the scene's highlights (`focus`) appear
  // only when the animation has ended. `omitted` names the rules that the lesson itself has switched off, so that the
  // picture can tell them from those that a student switches off.
  const renderStage = ({ run: { picture, record }, scene, at, since }: Shown): JSX.Element => (
    <Stage
      omitted={rulesOff(lesson.plan)}
      picture={picture}
      record={record}
      at={at}
      since={since}
      focus={isStep && !isMoving ? (scene.focus ?? []) : []}
      scene={scene}
    />
  )

  // Each page starts at its top.
  const main = useRef<HTMLElement>(null)
  useEffect(() => main.current?.scrollTo(0, 0), [page])

  useLayoutEffect(() => moveBookmark(reading), [reading, page])

  return (
    <main ref={main} class={`lesson${isStep ? '' : ' closing'}${isEnding ? ' ended' : ''}`} aria-busy={isMoving}>
      <div class="caption">
        <div class="said" aria-live="polite" tabIndex={0} role="group" aria-label="Lesson text">
          {isStep && <StepText step={step} />}
          {isQuestion && <Quiz reading={reading} change={change} />}
          {isEnding && <Ending reading={reading} />}
        </div>
        <Pager reading={reading} change={change} />
      </div>
      {beside === undefined ? (
        renderStage(reading)
      ) : (
        <div class="comparison">
          {[reading, beside].map((shown) => (
            <section>
              <h2>{shown.run.record.lens.title}</h2>
              {renderStage(shown)}
            </section>
          ))}
        </div>
      )}
    </main>
  )
}

/** The Back and Next buttons. On the last page, Next leads to the next lesson, or to the front page if none is left. */
function Pager({ reading, change }: LessonProps): JSX.Element {
  const { name, page, lastPage } = reading
  const next = lessonAfter(name)
  const turn = (by: number): void => change(() => turnTo(reading, page + by))

  return (
    <nav class="pager" aria-label="Steps">
      <progress max={lastPage} value={page} aria-label="Progress" />
      <button type="button" class="button" disabled={page === 0} onClick={() => turn(-1)}>
        Back
      </button>
      <span>
        {page + 1} / {lastPage + 1}
      </span>
      {page < lastPage ? (
        <button type="button" class="button primary" onClick={() => turn(1)}>
          Next
        </button>
      ) : (
        <a class="button primary" href={next === undefined ? '#' : lessonLink(next.name)} title={next?.title}>
          {next === undefined ? 'All lessons' : 'Next lesson'}
        </a>
      )}
    </nav>
  )
}
