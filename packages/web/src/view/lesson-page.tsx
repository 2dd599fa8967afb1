import type { JSX } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import { rulesOff } from '../recording/rule-switch.ts'
import { lessonAfter } from '../session/course.ts'
import { challengeLink, lessonLink, sourceLink } from '../session/link.ts'
import type { Reading, Shown } from '../session/reading.ts'
import type { Change } from './change.ts'
import { finishedLessons, markFinished } from './finished.ts'
import { Stage } from './stage.tsx'
import { Prose } from './words.tsx'

interface LessonProps {
  /** The lesson, and the student's place in it. */
  readonly reading: Reading
  /** Runs an action and redraws the page. */
  readonly change: Change
}

/** Turns to a page of the lesson, and keeps it in the URL so that a reload returns there. */
export function turnTo(reading: Reading, page: number): void {
  reading.turnTo(page, /* isAnimated */ !matchMedia('(prefers-reduced-motion: reduce)').matches)
  history.replaceState(null, '', lessonLink(reading.name, reading.page))
}

/**
 * One page of a lesson: the text with its pager, and the picture. The pages are the steps, then a question, then the
 * ending with the challenge. A step may show a second run beside the first.
 */
export function LessonPage({ reading, change }: LessonProps): JSX.Element {
  const { lesson, page, step, beside, isMoving } = reading
  const isStep = page < lesson.steps.length
  // A step's highlights (`focus`) appear only when its animation has ended.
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

  const main = useRef<HTMLElement>(null)
  useEffect(() => main.current?.scrollTo(0, 0), [page])

  return (
    <main
      ref={main}
      class={`lesson${isStep ? '' : ' closing'}${page === reading.lastPage ? ' ended' : ''}`}
      aria-busy={isMoving}
    >
      <div class="caption">
        <div class="said" aria-live="polite" tabIndex={0} role="group" aria-label="Lesson text">
          {isStep && (
            <>
              <h1>
                <Prose text={step.title} />
              </h1>
              <p>
                <Prose text={step.text} />
              </p>
              {step.source !== undefined && (
                <p class="further">
                  <Source of={step.source} />
                </p>
              )}
            </>
          )}
          {page === lesson.steps.length && <Quiz reading={reading} change={change} />}
          {page === reading.lastPage && <Ending reading={reading} />}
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

function Pager({ reading, change }: LessonProps): JSX.Element {
  const { name, page, lastPage } = reading
  const next = lessonAfter(name)
  const turn = (by: number) => (): void => change(() => turnTo(reading, page + by))

  return (
    <nav class="pager" aria-label="Steps">
      <progress max={lastPage} value={page} aria-label="Progress" />
      <button type="button" class="button" disabled={page === 0} onClick={turn(-1)}>
        Back
      </button>
      <span>
        {page + 1} / {lastPage + 1}
      </span>
      {page < lastPage ? (
        <button type="button" class="button primary" onClick={turn(1)}>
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

function Quiz({ reading, change }: LessonProps): JSX.Element {
  const { text, answers, right, because } = reading.lesson.question
  const { name, answer, answerOrder } = reading
  const choose = (i: number): void => {
    reading.answer = i
    if (i === right) markFinished(name)
  }

  return (
    <div class="quiz">
      <h1>
        <Prose text={text} />
      </h1>
      {answerOrder.map((i) => (
        <button
          type="button"
          class={i === answer ? `button ${i === right ? 'right' : 'wrong'}` : 'button'}
          aria-pressed={i === answer}
          onClick={() => change(() => choose(i))}
        >
          <Prose text={answers[i] ?? ''} />
        </button>
      ))}
      {answer !== undefined && (
        <p>
          <b>{answer === right ? 'Right.' : 'Not quite.'}</b>{' '}
          <Prose text={answer === right ? because : 'Try another answer, or go back and look again.'} />
        </p>
      )}
    </div>
  )
}

function Ending({ reading: { name, lesson } }: { readonly reading: Reading }): JSX.Element {
  const { challenge, paper, source } = lesson
  return (
    <>
      <h1>Your turn</h1>
      <p>
        <Prose text={challenge.text} />
      </p>
      <p>
        <a class="button" href={challengeLink(name)}>
          Try the challenge
        </a>
      </p>
      {!finishedLessons().has(name) && (
        <p class="further">To finish this lesson, answer its question or solve the challenge.</p>
      )}
      <p class="further">
        Paper:{' '}
        <a href={paper.url} target="_blank" rel="noreferrer">
          {paper.title}
        </a>
        <br />
        <Source of={source} />
      </p>
    </>
  )
}

/** A link to the code that a lesson describes. `raft/election.ts#campaign` reads "raft/election.ts, campaign". */
function Source({ of }: { readonly of: string }): JSX.Element {
  return (
    <>
      Source:{' '}
      <a href={sourceLink(of)} target="_blank" rel="noreferrer">
        {of.replace('../', '').replace('#', ', ')}
      </a>
    </>
  )
}
