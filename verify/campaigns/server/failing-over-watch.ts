import { Compacted, Rejected } from '@synod/client'
import { CheckedPosition, watchedPrefix, type WatchContext } from './checked-position.ts'
import { think } from './trial.ts'
import { writeOf } from './write-history.ts'

/** The name of the client's simulated process. */
const host = 'resuming-client'

/**
 * A watch of Synod's client, which chooses its member itself. After a lost connection it tries the next one, so
 * repeated resets also take it to a member that lags.
 */
export class FailingOverWatch {
  readonly position: CheckedPosition
  private readonly context: WatchContext
  private readonly stop = new AbortController()
  private readonly finished: Promise<void>

  constructor(context: WatchContext, firstRevision: number) {
    this.context = context
    this.position = new CheckedPosition(context, firstRevision, () => `the watch of ${host}`)
    this.finished = context.trial.world.process(host, async () => this.follow())
  }

  private async follow(): Promise<void> {
    const { position } = this
    const { signal } = this.stop
    await using client = this.context.trial.connect()

    while (!signal.aborted) {
      try {
        const batches = client.watch({ prefix: watchedPrefix }, { from: position.nextRevision, signal })
        for await (const { changes, revision } of batches) position.advance(changes.map(writeOf), revision)
      } catch (error) {
        if (error instanceof Compacted) position.skipCompacted(error.oldest)
        else if (!(error instanceof Rejected)) throw error
        await think(100)
      }
    }
  }

  /** Until the returned function is called, resets the client's connections to all members but this one. */
  driveTo(member: string): () => void {
    const { network } = this.context.trial.world.site
    return network.resetOn(({ from, to }) => to.name === host && from.name !== member)
  }

  async close(): Promise<void> {
    this.stop.abort()
    await this.finished
  }
}
