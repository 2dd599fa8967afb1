import type { JSX } from 'preact'
import type { ValenceScheduler } from '../../lenses/flp.ts'
import type { Phrase } from '../../recording/phrase.ts'
import { Words } from '../../view/words.tsx'
import type { PictureProps } from '../picture.ts'

// Shared parts of the playground's picture of the FLP impossibility result. The picture shows _configurations_, which
// are states of the whole system. Each is drawn in one of three columns, called _zones_, by the values that can still
// be decided from it: `only-0`, `both` or `only-1`. A zone's name is its CSS class.

/** The props of any picture, except that the current moment, `at`, counts the run's steps, and is an integer. */
export interface ViewProps extends PictureProps {
  /** The adversary that orders the events so that both values always remain possible. */
  readonly scheduler: ValenceScheduler
}

/** `value` is the only value that can still be decided, or undefined if both can. */
export function zoneOf(value: string | undefined): string {
  return value === undefined ? 'both' : `only-${value}`
}

interface EdgeProps {
  readonly words: Phrase | undefined
  readonly labelClass?: string
}

/** An arrow from one configuration to the next, labeled with the event. */
export function Edge({ words = [], labelClass = '' }: EdgeProps): JSX.Element {
  return (
    <p class="valence-edge">
      <span class={labelClass}>
        <Words of={words} />
      </span>
    </p>
  )
}
