import type { NodeId } from 'synod/internal/core'
import type { JSX } from 'preact'
import type { Message } from '../recording/message.ts'
import type { Recorded } from '../recording/recording.ts'
import type { Scene } from '../session/lesson.ts'

/** What the page passes to the picture of a protocol. */
export interface PictureProps {
  /** The recorded run. It may extend beyond `at`, but a picture must not show that part. */
  readonly record: Recorded
  /** The moment to draw. */
  readonly at: number
  /** In a lesson, the previous step's moment, so that a picture can show what is new. Otherwise 0. */
  readonly since: number
  /** The available space in pixels. */
  readonly width: number
  readonly height: number
  /** The style sheets use the layout for narrow screens. */
  readonly isPhone?: boolean
  /** Names a part for the `focus` of lesson steps. Returns the class `lit` if the part is in focus, otherwise ''. */
  readonly part: (...names: readonly string[]) => string
  /** Opens a member in the inspector. Undefined in a lesson. */
  readonly select?: ((id: NodeId) => void) | undefined
  /** Opens a message in the inspector. Undefined in a lesson. */
  readonly selectMessage?: ((message: Message) => void) | undefined
  readonly selectedMessage?: Message | undefined
  /** The lesson's current step. Undefined in free play. */
  readonly scene?: Scene | undefined
}

/**
 * Draws one moment of a run. A file in this folder exports it as `Picture`, and a lens names the file in `picture`.
 * Pictures use no hooks, so that tests can call them without a browser.
 */
export type Picture = (props: PictureProps) => JSX.Element

/** Whether a part with these names matches an entry of a step's `focus`, such as `a entry-2`. All its words must. */
export function matches(focus: string, names: readonly string[]): boolean {
  return focus.split(' ').every((name) => names.includes(name))
}
