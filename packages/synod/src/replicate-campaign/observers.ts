import type { Entry } from './ledger-commands.ts'
import { ignoreFailure, pause, type Trial } from './trial.ts'

/** Reads the last entry on random members, locally or linearizably, until `signal` is aborted. */
export async function keepReading(trial: Trial, signal: AbortSignal): Promise<void> {
  const { replicas, history, storage, checks } = trial

  while (!signal.aborted) {
    await pause(trial, 50)
    const { floor } = history
    const isLocal = replicas.choose(2) === 0

    const read = replicas.replica().read(storage.lastOf, { consistency: isLocal ? 'local' : 'linearizable' })
    const entry = await read.catch(ignoreFailure)
    if (entry === undefined) continue

    checks.count('reads')
    history.saw('a read', entry)
    if (isLocal) continue

    const details = (): string => `a read has missed entry ${floor}`
    checks.demand('calls and reads see everything that was seen before', entry.place >= floor, details)
  }
}

/** Waits until the cluster serves, and returns the position from which a subscriber gets all events. */
export async function firstPosition(trial: Trial): Promise<string> {
  for (;;) {
    const read = trial.replicas.replica().read((_, { position }) => position)
    const position = await read.catch(ignoreFailure)
    if (position !== undefined) return position
    await pause(trial, 50)
  }
}

/** Records the events after a position, until `signal` is aborted. Moves to another member whenever its own stops. */
export async function subscribe(trial: Trial, first: string, signal: AbortSignal): Promise<void> {
  let after = first

  const listen = async (): Promise<void> => {
    for await (const { position, event } of trial.replicas.replica().subscribe({ after, signal })) {
      trial.history.received(event as Entry)
      after = position
    }
  }

  while (!signal.aborted) {
    await listen().catch(ignoreFailure)
    await pause(trial, 50)
  }
}
