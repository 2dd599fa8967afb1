import { isDeepStrictEqual } from 'node:util'
import type { Guarantee } from './guarantees.ts'
import type { Entry } from './ledger-commands.ts'
import { reader } from './ledger-machines.ts'
import { expectedNotes } from './notes.ts'
import { ignoreFailure, pause, type Replicas, type Trial } from './trial.ts'

/** Reads the last entry on random members, locally or linearizably, until `signal` is aborted. */
export async function keepReading(trial: Trial, signal: AbortSignal): Promise<void> {
  const { replicas, history, checks } = trial

  while (!signal.aborted) {
    await pause(trial, 50)
    const { floor } = history
    const isLocal = replicas.choose(2) === 0

    const read = replicas.replica().read(reader.lastOf, { consistency: isLocal ? 'local' : 'linearizable' })
    const entry = await read.catch(ignoreFailure)
    if (entry === undefined) continue

    checks.count('reads')
    history.saw('a read', entry)
    if (isLocal) continue

    const details = (): string => `a read has missed entry ${floor}`
    checks.demand('calls and reads see everything that was seen before', entry.place >= floor, details)
  }
}

/** Checks the notes of random members, until `signal` is aborted. A restart would repair the damage that this looks for. */
export async function keepCheckingNotes(trial: Trial, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    await pause(trial, 200)
    await checkNotesOf(trial, trial.replicas.replica()).catch(ignoreFailure)
  }
}

export async function checkNotesOf(trial: Trial, replica: ReturnType<Replicas['replica']>): Promise<void> {
  const difference = await replica.read(differenceOfNotes, { consistency: 'local' })
  trial.checks.demand('a rejected command leaves no trace', difference === undefined, () => difference ?? '')
}

/** Describes how the notes of a state differ from what its ledger says. Returns undefined if they do not. */
function differenceOfNotes(state: unknown): string | undefined {
  const actual = reader.notesOf(state)
  const expected = expectedNotes(reader.entriesOf(state))
  if (isDeepStrictEqual(actual, expected)) return undefined

  return (
    `the notes differ from the ${expected.size} that the ledger's commands have written: the table has the size ` +
    `${actual.size}, lists ${actual.listed.length} rows, and finds ${actual.found.length}`
  )
}

/** Backs up random members, and restores each backup that reports success, until `signal` is aborted. */
export async function keepBackingUp(trial: Trial, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    await pause(trial, 2000)
    await backUpAndRestore(trial).catch(ignoreFailure)
  }
}

export async function backUpAndRestore({ replicas, backups, builds, history, checks }: Trial): Promise<void> {
  const guarantee: Guarantee = 'a backup restores the state that it was taken from'
  const { floor } = history
  await replicas.replica().backup('latest')

  backups.restore('latest', builds.next(builds.lastRound), (state) => {
    const last = reader.lastOf(state)
    history.saw('a backup', last)
    checks.demand(guarantee, last.place >= floor, () => `a backup lacks entry ${floor}`)

    const difference = differenceOfNotes(state)
    checks.demand(guarantee, difference === undefined, () => difference ?? '')
  })
  checks.count('backups that were restored')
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
