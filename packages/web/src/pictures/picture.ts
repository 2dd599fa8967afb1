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
  /** True if the style sheets use the layout for narrow screens. */
  readonly isPhone?: boolean
  /**
   * Gives an element of the picture names by which a lesson can highlight it, as in `part('entry-2', 'a')`. Returns the
   * CSS class `lit` if the current step does so, and otherwise ''.
   */
  readonly part: (...names: readonly string[]) => string
  /** Opens a member in the inspector. Undefined in a lesson. */
  readonly select?: ((id: NodeId) => void) | undefined
  /** Opens a message in the inspector. Undefined in a lesson. */
  readonly selectMessage?: ((message: Message) => void) | undefined
  /** The message that is open in the inspector. */
  readonly selectedMessage?: Message | undefined
  /** The lesson's current step. Undefined in free play. */
  readonly scene?: Scene | undefined
}

/**
 * Draws one moment of a run. Each `.tsx` file in this folder exports one as `Picture`, and each protocol chooses such a
 * file by name. Pictures use no hooks, so that tests can call them without a browser.
 */
export type Picture = (props: PictureProps) => JSX.Element

/**
 * Whether a lesson highlights a part of a picture. `focus` is the lesson's selector, such as `a entry-2`, and `names`
 * are the part's names. It matches if the part has every word of the selector as a name.
 */
export function matches(focus: string, names: readonly string[]): boolean {
  return focus.split(' ').every((name) => names.includes(name))
}
