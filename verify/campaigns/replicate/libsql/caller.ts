import { isError, present, Rejected } from 'synod/internal/core'
import type { LibsqlClient } from '../../../../packages/synod/src/libsql/client/client.ts'
import type { Call, LibsqlChecks, Outcome } from './history.ts'
import type { Observation } from './ledger.ts'

/** What the workload needs from the simulator or from a real process. Times are in milliseconds. */
export interface Caller {
  readonly client: Pick<LibsqlClient, 'execute' | 'batch' | 'migrate' | 'transaction'>
  /** Becomes the `client` of each call. */
  readonly name: string
  readonly readsLocally: boolean
  /** The client's limit on the duration of a transaction. */
  readonly timeLimit: number
  /** The longest sleep between two statements of an ordinary transaction. */
  readonly pauseMax: number
  /** Returns a random integer below `alternatives`. */
  choose(alternatives: number): number
  sleep(milliseconds: number): Promise<void>
  /** Reads the clock that all callers share. Its unit does not matter. */
  now(): number
  record(call: Call): void
}

export type WholeClient = Caller['client'] & Pick<LibsqlClient, 'executeMultiple'>

/** A caller in a member's own process, which has more than one client. */
export interface EmbeddedCaller extends Caller {
  /** Lends `use` a client that no other caller has meanwhile. */
  borrowClient(use: (client: WholeClient) => Promise<unknown>): Promise<void>
  newClient(): LibsqlClient
  readonly checks: LibsqlChecks
}

/** A call in progress. Its program adds what it sees to `before` and `after`, which are explained at `Call`. */
export interface Attempt {
  readonly caller: Caller
  readonly id: string
  readonly before: Observation[]
  readonly after: Observation[]
}

export type Program = (attempt: Attempt) => Promise<Outcome>

const outcomeOfCode: Readonly<Record<string, Outcome>> = {
  SQLITE_BUSY: 'rejected',
  // The member has stopped, or its client was closed, which also ends the open transactions.
  CLIENT_CLOSED: 'rejected',
  TRANSACTION_CLOSED: 'rejected',
  SYNOD_OUTCOME_UNKNOWN: 'unknown',
}

/** Runs a program, and records its call. */
export async function recordCall(
  caller: Caller,
  label: Pick<Call, 'id' | 'kind' | 'isLocal' | 'follows' | 'precedes' | 'isUnobstructed'>,
  program: Program,
): Promise<Call> {
  const seen = { before: [], after: [] }
  const began = caller.now()

  const response = await program({ caller, id: label.id, ...seen }).then((outcome) => ({ outcome }), failureOf)

  const call = { ...label, client: caller.name, began, ended: caller.now(), ...response, ...seen }
  caller.record(call)
  return call
}

/** Says what a failed call has told its caller. Throws any error that a fault cannot have caused. */
export function failureOf(error: unknown): Pick<Call, 'outcome' | 'error' | 'reason'> {
  const outcome = outcomeOfCode[codeOf(error)]
  if (outcome === undefined || !isError(error)) throw error

  const { message, cause } = error
  return { outcome, error: message, ...(cause instanceof Rejected && { reason: cause.detail.code }) }
}

function codeOf(error: unknown): string {
  return isError(error) && 'code' in error ? String(error.code) : ''
}

/** Returns the message of a call that must fail with one of these codes. Passes any other error on. */
export async function expectError(call: Promise<unknown>, ...codes: string[]): Promise<string> {
  try {
    await call
  } catch (error) {
    if (isError(error) && codes.includes(codeOf(error))) return error.message
    throw error
  }
  throw new Error(`a statement has succeeded, although it must fail with ${codes.join(' or ')}`)
}

/** For a call that is awaited only later. An error that comes before that must fail the run, and not end the process. */
export function awaitedLater<Result>(call: Promise<Result>): Promise<Result> {
  call.catch(() => undefined)
  return call
}

export function chooseFrom<Item>(caller: Pick<Caller, 'choose'>, items: readonly Item[]): Item {
  return present(items[caller.choose(items.length)], 'there is something to choose from')
}
