// Runs the `synod replicate` commands that take long: it shows their progress, and lets Ctrl-C stop them cleanly.

import { printable } from 'synod/internal/core'
import { CommandError, exitCodes } from '../../base/exit.ts'
import { size } from '../../base/size.ts'
import { Interruption } from '../../terminal/interruption.ts'
import { ProgressLine } from '../../terminal/progress-line.ts'

/** What the work of a long operation gets. */
export interface LongOperation {
  /** Aborted by Ctrl-C. The work should then remove what it has written, and throw. */
  readonly signal: AbortSignal
  /**
   * Begins the next step. A terminal shows it at once, so call this before work that blocks the event loop. A function
   * is called again at each update.
   */
  readonly step: (text: string | (() => string)) => void
}

/**
 * Runs `work`, and reports its progress on standard error. If it fails after Ctrl-C, the user sees "interrupted:",
 * followed by `consequence`.
 */
export async function runLongOperation<Result>(
  consequence: string,
  work: (operation: LongOperation) => Promise<Result>,
): Promise<Result> {
  const controller = new AbortController()
  const interruption = new Interruption()
  interruption.endBy(() => controller.abort())

  const line = new ProgressLine(() => 'waiting')
  const step: LongOperation['step'] = (text) => {
    line.setText(() => printable(typeof text === 'string' ? text : text()))
    line.refresh()
  }

  try {
    return await work({ signal: controller.signal, step })
  } catch (error) {
    throw interruption.happened ? new CommandError(`interrupted: ${consequence}`, exitCodes.interrupted) : error
  } finally {
    line.end()
    interruption.release()
  }
}

/** Passes the chunks on, and shows their total size as a step, as in "downloading: 1.5 MiB". */
export async function* counted(
  chunks: AsyncIterable<Uint8Array>,
  activity: string,
  { step }: LongOperation,
): AsyncGenerator<Uint8Array> {
  let bytes = 0
  for await (const chunk of chunks) {
    if (bytes === 0) step(() => `${activity}: ${size(bytes)}`)
    bytes += chunk.length
    yield chunk
  }
}
