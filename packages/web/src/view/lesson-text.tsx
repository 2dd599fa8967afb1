import type { JSX } from 'preact'
import { challengeLink, sourceLink } from '../session/link.ts'
import type { Reading } from '../session/reading.ts'
import type { Change } from './change.ts'
import { finishedLessons, isAnswered, markAnswered } from './progress.ts'
import { Prose } from './words.tsx'

// The text on the three kinds of page in a lesson: a step, the question and the ending. `Prose` renders its markup.

export interface LessonProps {
  /** The lesson, and the student's place in it. */
  readonly reading: Reading
  /** Runs an action and redraws the page. */
  readonly change: Change
}

export function StepText({ step }: Pick<Reading, 'step'>): JSX.Element {
  return (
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
  )
}

/** The lesson's multiple-choice question. The right answer finishes the lesson. */
export function Quiz({ reading, change }: LessonProps): JSX.Element {
  const { text, answers, right: rightIndex, because: explanation } = reading.lesson.question
  // `answerOrder` has the indexes of `answers`, in the order in which they are displayed.
  const { name, answer, answerOrder } = reading
  const chosenIndex = answer ?? (isAnswered(name) ? rightIndex : undefined)
  const isRight = chosenIndex === rightIndex

  const choose = (i: number): void => {
    reading.answer = i
    if (i === rightIndex) markAnswered(name)
  }

  return (
    <div class="quiz">
      <h1>
        <Prose text={text} />
      </h1>
      {answerOrder.map((i) => (
        <button
          type="button"
          class={i === chosenIndex ? `button ${isRight ? 'right' : 'wrong'}` : 'button'}
          aria-pressed={i === chosenIndex}
          onClick={() => change(() => choose(i))}
        >
          <Prose text={answers[i] ?? ''} />
        </button>
      ))}
      {chosenIndex !== undefined && (
        <p>
          <b>{isRight ? 'Right.' : 'Not quite.'}</b>{' '}
          <Prose text={isRight ? explanation : 'Try another answer, or go back and look again.'} />
        </p>
      )}
    </div>
  )
}

/** The last page, with links to the challenge, the protocol's paper and the source code. */
export function Ending({ reading: { name, lesson } }: { readonly reading: Reading }): JSX.Element {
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

/**
 * A link to the code that a lesson describes. `raft/election.ts#campaign` is displayed as "raft/election.ts, campaign".
 * A leading `../` is left out of the text.
 */
function Source({ of }: { readonly of: string }): JSX.Element {
  return (
    <>
      Source:{' '}
      <a href={sourceLink(of)} target="_blank" rel="noreferrer" translate={false}>
        {of.replace('../', '').replace('#', ', ')}
      </a>
    </>
  )
}
