import type { Player } from '../session/player.ts'
import type { Session } from '../session/session.ts'

/**
 * The playground keeps its state in mutable objects, which Preact does not observe. A component therefore wraps each
 * modification in a call of this type. The call runs `act` and redraws the page. If `act` returns a promise, the page
 * is redrawn again when the promise resolves.
 */
export type Change = (act: () => void | Promise<void>) => void

/** The props of each panel in free play, the mode in which the student controls a simulated run. */
export interface FreePlayProps {
  /** The state of the whole page, such as the selected member and the student's moves. */
  readonly session: Session
  /** The recorded run, and the moment of it that is shown. */
  readonly player: Player
  readonly change: Change
}
