import type { JSX } from 'preact'
import type { ValenceScheduler } from '../../lenses/flp.ts'
import type { Phrase } from '../../recording/phrase.ts'
import { Words } from '../../view/words.tsx'
import type { PictureProps } from '../picture.ts'

// What the views of the playground's FLP picture share. Each configuration is drawn in one of three columns, called
// zones: `only-0` if it is 0-valent, `both` if it is bivalent, and `only-1` if it is 1-valent. A zone is a CSS class.

/** In a view's props, `at` is a whole step of the run. */
export interface ViewProps extends PictureProps {
  /** The adversary that keeps the run bivalent. */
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
