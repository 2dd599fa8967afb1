import { present } from '../core/index.ts'
import type * as Replay from '../sqlite/replay/index.ts'

/** The code for the replay of statements, with which release 0.3.0 has replicated the database. */
export type ReplayCode = typeof Replay

let loaded: ReplayCode | undefined

/** Must precede the use of any state that may not have switched to pages. */
export async function loadReplayCode(): Promise<void> {
  loaded ??= await import('../sqlite/replay/index.ts')
}

export function loadedReplayCode(): ReplayCode {
  return present(loaded, 'the replay of statements is loaded before a state needs it')
}
